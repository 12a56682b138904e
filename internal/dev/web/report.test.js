import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { checkLayout, newPage, quoll } from './harness.js'

// A Maelstrom node whose every read returns a value that nobody wrote.
const liar = `require('node:readline').createInterface({ input: process.stdin }).on('line', line => {
  const { src, dest, body } = JSON.parse(line)
  console.log(JSON.stringify({ src: dest, dest: src, body: { type: body.type + '_ok', in_reply_to: body.msg_id, value: -1 } }))
})`

test('the messages in the report of quoll jepsen', async t => {
  const dir = mkdtempSync(tmpdir() + '/quoll-report-')
  t.after(() => rmSync(dir, { recursive: true }))
  writeFileSync(dir + '/liar.cjs', liar)
  const node = `'${process.execPath}' '${dir}/liar.cjs'`
  const flags = ['--node-count=2', '--nemesis=none', '--for=2s', '--rate=200', '--seed=1', `--out=${dir}/out`]
  assert.throws(() => quoll('jepsen', '--maelstrom', node, ...flags), { status: 1 })
  const page = await newPage(t)
  await page.goto(`file://${dir}/out/${readdirSync(dir + '/out')[0]}/report.html`)
  const shown = () => page.locator('#messages [data-to]:visible').allTextContents()

  const all = await shown()
  assert.match(all[0] ?? '', /^proof .* c\d+ → n\d /)
  assert.ok(all.some(row => !row.startsWith('proof')))
  for (const name of ['n0', 'n1']) {
    await page.getByLabel('From or to').selectOption(name)
    assert.deepEqual(await shown(), all.filter(row => row.includes(` ${name} `)))
  }
  await page.getByLabel('From or to').selectOption('any node')
  assert.deepEqual(await shown(), all)
  await checkLayout(page, 'report')
})
