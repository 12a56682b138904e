// Runs the engine, which is Go compiled to WebAssembly, off the page's thread.
const scope = /** @type {any} */ (globalThis)

async function load() {
  scope.importScripts('wasm_exec.js')
  const response = await fetch('engine.wasm.gz')
  if (!response.ok) throw new Error(`engine.wasm.gz: HTTP status ${response.status}`)
  const file = await response.blob()
  const [first] = new Uint8Array(await file.slice(0, 1).arrayBuffer())
  // Some hosts declare the compression, and then the browser has already undone it.
  const body = first === 0x1f ? file.stream().pipeThrough(new DecompressionStream('gzip')) : file
  const go = new scope.Go()
  const wasm = new Response(body, { headers: { 'Content-Type': 'application/wasm' } })
  go.run((await WebAssembly.instantiateStreaming(wasm, go.importObject)).instance)
}

const loaded = load()

addEventListener('message', async ({ data, ports }) => {
  try {
    await loaded
    ports[0].postMessage(scope.engine(JSON.stringify(data)))
  } catch (error) {
    ports[0].postMessage(JSON.stringify({ error: String(error) }))
  }
})
