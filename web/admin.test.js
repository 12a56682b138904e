import { once } from "node:events"
import { createServer } from "node:net"
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { checkLayout, newPage, start } from './harness.js'

test('the admin page of a server', async t => {
  const probe = createServer().listen(0, "127.0.0.1")
  await once(probe, "listening")
  const { port } = /** @type {import("node:net").AddressInfo} */ (probe.address())
  probe.close()
  const dir = mkdtempSync(tmpdir() + '/quoll-web-')
  writeFileSync(dir + '/zoo.cfg', `dataDir=${dir}\nclientPort=${port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort=0\n`)
  const started = start(t, ['serve', dir + '/zoo.cfg'], /port=admin address=(\S+)\s/)
  t.after(() => rmSync(dir, { recursive: true }))
  const [, address] = await started
  const page = await newPage(t)
  await page.goto('http://' + address)
  await page.getByText('This server is serving clients.').waitFor()
  await checkLayout(page, 'admin')
})
