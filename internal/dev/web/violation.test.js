import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { checkLayout, newPage, quoll } from './harness.js'

/** @param {import('node:test').TestContext} t */
function tempDir(t) {
  const dir = mkdtempSync(tmpdir() + '/quoll-violation-')
  t.after(() => rmSync(dir, { recursive: true }))
  return dir
}

// A single Maelstrom node that throws when it is restarted.
const fragile = `const fs = require('node:fs')
if (fs.existsSync('started')) (function recover() { throw new Error('<b>woke up</b>') })()
fs.writeFileSync('started', '')
const data = new Map()
require('node:readline').createInterface({ input: process.stdin }).on('line', line => {
  const { src, dest, body } = JSON.parse(line)
  const reply = { type: body.type + '_ok', in_reply_to: body.msg_id, value: data.get(body.key) }
  if (body.type === 'write') data.set(body.key, body.value)
  else if (body.type !== 'init' && !data.has(body.key)) Object.assign(reply, { type: 'error', code: 20 })
  else if (body.type === 'cas' && reply.value !== body.from) Object.assign(reply, { type: 'error', code: 22 })
  else if (body.type === 'cas') data.set(body.key, body.to)
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }))
})`

test('a crash in the report of quoll jepsen', async t => {
  const dir = tempDir(t)
  writeFileSync(dir + '/fragile.cjs', fragile)
  const node = `'${process.execPath}' '${dir}/fragile.cjs'`
  const flags = ['--node-count=1', '--nemesis=kill', '--for=4s', '--rate=200', '--seed=1', `--out=${dir}/out`]
  assert.throws(() => quoll('jepsen', '--maelstrom', node, ...flags), { status: 1 })
  const page = await newPage(t)
  await page.goto(`file://${dir}/out/${readdirSync(dir + '/out')[0]}/report.html`)
  const crash = page.locator('.violation').first()

  const text = await crash.innerText()
  const at = /at (\d+\.\d+) s, server 1 \(n0\) exited unexpectedly/.exec(text)?.[1]
  assert.ok(at, text)
  assert.match(text, /^Error: <b>woke up<\/b>\n +at .*recover/m, 'the traceback keeps its lines')
  assert.equal(await page.locator('.chart .mark', { hasText: `SERVE violated at ${at} s` }).count(), 2)

  await crash.getByRole('link', { name: 'kill n0' }).first().click()
  assert.match(await page.locator(':target + dd').innerText(), /^kill n0/)

  await page.getByLabel('From second').fill('1000')
  assert.equal(await page.locator('#logs div:visible').count(), 0)
  await crash.getByRole('link', { name: 'Server logs' }).click()
  assert.equal(Number(await page.getByLabel('From second').inputValue()), Math.max(0, Math.floor(Number(at)) - 5))
  assert.match(await page.locator('#logs').innerText(), /woke up/)
  await checkLayout(page, 'crash')
})

test('long values on the page of quoll check', async t => {
  const dir = tempDir(t)
  const [old, latest] = ['V1', 'V2'].map(version => 'a'.repeat(500) + version + 'b'.repeat(500))
  const ops = [['write', old], ['write', latest], ['read', old]]
  writeFileSync(dir + '/history', ops.map(([f, value], i) => JSON.stringify({ f, value, start: 2 * i, end: 2 * i + 1 })).join('\n'))
  assert.throws(() => quoll('check', '--model=register', `--html=${dir}/page.html`, dir + '/history'), { status: 1 })
  const page = await newPage(t)
  await page.goto(`file://${dir}/page.html`)
  const proof = page.locator('figure')

  assert.match(await proof.innerText(), /aV1b.*aV2b.*aV1b/s)
  assert.ok(!(await proof.innerText()).includes(`${latest}`))
  await page.getByText('whole values').nth(1).click()
  assert.ok((await proof.innerText()).includes(`${latest}`))
  await checkLayout(page, 'proof')
})
