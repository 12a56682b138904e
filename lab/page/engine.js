// The page's access to the engine and to files.
import { t } from './strings.js'

/** @import { Film, Lesson } from './types.js' */

const worker = new Worker(new URL('worker.js', import.meta.url))
const failed = new Promise((_, reject) => worker.addEventListener('error', () => reject(new Error(t('noEngine')))))
const mostBytes = 1 << 20

/**
 * Plays a scenario, a plan, a lesson or a trace.
 * @param {{text: string, outline?: boolean, heartbeats?: boolean}} request
 * @returns {Promise<{film: Film, lesson?: Lesson}>}
 */
export async function engine(request) {
  const { port1, port2 } = new MessageChannel()
  worker.postMessage(request, [port2])
  const { data } = await Promise.race([failed, new Promise(resolve => Object.assign(port1, { onmessage: resolve }))])
  port1.close()
  const response = JSON.parse(data)
  if (response.error) throw new Error(response.error)
  return response
}

/**
 * Returns the text of a file in UTF-8 or UTF-16.
 * @param {Blob} file
 */
export async function decode(file) {
  if (file.size > mostBytes) throw new Error(t('tooLarge'))
  const bytes = new Uint8Array(await file.arrayBuffer())
  const encoding = { 255: 'utf-16le', 254: 'utf-16be' }[bytes[0]] ?? 'utf-8'
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new Error(t('notText'))
  }
}

/**
 * Returns the text of one of the site's files.
 * @param {string} path
 */
export async function download(path) {
  const response = await fetch(path, { cache: 'no-cache' })
  if (!response.ok) throw new Error(`${path}: HTTP status ${response.status}`, { cause: response.status })
  return decode(await response.blob())
}
