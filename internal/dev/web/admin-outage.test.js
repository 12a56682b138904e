// The admin page of real servers: over HTTPS, behind a reverse proxy with a path prefix, and through outages.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { checkLayout, newPage, quoll, start } from './harness.js'

/** Listens on a free port, and returns it. @param {import('node:http').Server} server */
async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return /** @type {import('node:net').AddressInfo} */ (server.address()).port
}

/** @param {number} n */
async function freePorts(n) {
  const servers = Array.from({ length: n }, () => createServer())
  const ports = await Promise.all(servers.map(listen))
  await Promise.all(servers.map(server => once(server.close(), 'close')))
  return ports
}

test('the admin page of an ensemble', async t => {
  const dir = mkdtempSync(tmpdir() + '/quoll-admin-')
  quoll('certs', dir + '/tls', '127.0.0.1')
  const [admin, client, ...ports] = await freePorts(7)
  /** Starts one of two voters. @param {number} id */
  const serve = id => {
    mkdirSync(`${dir}/${id}`)
    writeFileSync(`${dir}/${id}/myid`, String(id))
    writeFileSync(`${dir}/${id}.cfg`, [
      `dataDir=${dir}/${id}`, `admin.serverPort=${id === 1 ? admin : -1}`, 'admin.serverAddress=127.0.0.1',
      'admin.forceHttps=true', 'quoll.admin.znodeBrowser=true',
      `ssl.quorum.keyStore.location=${dir}/tls/server.pem`, `ssl.quorum.trustStore.location=${dir}/tls/ca.pem`,
      `server.1=127.0.0.1:${ports[0]}:${ports[1]};127.0.0.1:${client}`,
      `server.2=127.0.0.1:${ports[2]}:${ports[3]};127.0.0.1:${ports[4]}`,
    ].join('\n') + '\n')
    return start(t, ['serve', `${dir}/${id}.cfg`], id === 1 ? new RegExp(':' + admin) : /./)
  }
  const { child } = await serve(1)

  const ca = readFileSync(dir + '/tls/ca.pem')
  const proxy = createServer((from, to) => {
    if (!from.url?.startsWith('/zk/')) return void to.writeHead(404).end()
    const headers = { ...from.headers, 'x-forwarded-for': '127.0.0.1' }
    const options = { host: '127.0.0.1', port: admin, path: from.url.slice(3), method: from.method, headers, ca }
    from.pipe(request(options, response => response.pipe(to.writeHead(response.statusCode ?? 502, response.headers))))
      .on('error', () => to.destroy())
  })
  const proxied = `http://127.0.0.1:${await listen(proxy)}/zk/`
  t.after(() => proxy.close().closeAllConnections())

  const page = await newPage(t)
  const session = await page.context().newCDPSession(page)
  await session.send('Security.setIgnoreCertificateErrors', { ignore: true }) // the browser does not know this CA
  /** @param {string} selector @param {string | RegExp} text */
  const shows = (selector, text) => page.locator(selector).filter({ hasText: text }).first().waitFor()
  const signIn = async () => {
    await page.getByLabel('Digest user').fill('ann')
    await page.getByLabel('Password').fill('pw')
    await page.getByRole('button', { name: 'Sign in' }).click()
    await shows('#data', 'the plans')
  }

  await t.test('it recovers when the quorum does', async () => {
    await page.goto(`https://127.0.0.1:${admin}/`)
    await shows('#problem', 'it has no leader')
    await serve(2)
    await shows('#children', 'zookeeper')
    assert.ok(await page.locator('#problem').isHidden())
    for (const [path, data] of [['/secret', 'the plans'], ['/secret/child', 'more']]) {
      quoll('create', `--server=127.0.0.1:${client}`, '--auth=digest:ann:pw', '--acl=auth::rc', path, data)
    }
  })

  await t.test('a frozen server leaves nothing that looks live, or that is secret', async t => {
    await page.evaluate(() => { // shortens the page's timeout
      const timeout = AbortSignal.timeout
      AbortSignal.timeout = ms => timeout(ms / 5)
      location.hash = '/secret'
    })
    await signIn()
    child.kill('SIGSTOP')
    t.after(() => child.kill('SIGCONT'))
    await shows('#problem', /not responding. The data shown is from \d{4}-\d\d-\d\d \d\d:/)
    await shows('#seen', 'The data shown is from')
    for (const id of ['#znode', '#network']) assert.equal(await page.locator(id).evaluate(e => getComputedStyle(e).opacity), '0.45')
    await checkLayout(page, 'stale')
    const holdsSecret = async () => (await page.locator('#browser').textContent())?.includes('the plans')
    await page.getByRole('link', { name: 'child' }).click()
    await shows('#crumbs', 'child')
    assert.equal(await holdsSecret(), false, 'under the path of the child')

    child.kill('SIGCONT')
    await page.goBack()
    await shows('#znode:not(.stale) #data', 'the plans')
    child.kill('SIGSTOP')
    await page.getByRole('button', { name: 'Sign out' }).click()
    assert.equal(await holdsSecret(), false, 'after signing out')
  })

  await t.test('it works behind a proxy, with readable links in dark mode', async () => {
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.goto(proxied + '#/secret')
    await signIn()
    await shows('h1', 'All 2 servers are serving clients.')
    for (const path of ['commands/', 'commands']) {
      await page.goto(proxied + path)
      assert.equal(await page.getByRole('link', { name: 'ruok' }).evaluate(a => /** @type {HTMLAnchorElement} */ (a).href), proxied + 'commands/ruok')
    }
    // The dark scheme's light links need its dark background, which only the root element can ask for.
    assert.equal(await page.evaluate(() => getComputedStyle(document.documentElement).colorScheme), 'light dark')
    await checkLayout(page, 'commands')
  })
  t.after(() => rmSync(dir, { recursive: true })) // last, when the servers have stopped
})
