import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkLayout, newPage, quoll, start, txn } from './harness.js'

test('the admin page of quoll dev', async t => {
  const [, first, url] = await start(t, ['dev', '--client-port=0'], /^(?=.*?^(127[^,]+),)(?=.*(http:\S+)\n)/ms)
  const page = await newPage(t)
  /** @param {string} name */
  const click = name => page.getByRole('button', { name }).click()
  /** @param {string} selector @param {string} text */
  const shows = (selector, text) => page.locator(selector).filter({ hasText: text }).first().waitFor()
  /** @param {string} selector */
  const texts = selector => page.locator(selector).allTextContents()
  /** @param {string} path */
  const load = async path => {
    await page.getByLabel('Path').fill(path)
    await click('Load')
    await shows('#crumbs', path.slice(path.lastIndexOf('/') + 1))
  }
  const scrolled = () => page.locator('#children').evaluate(list => list.scrollTop)
  await page.goto(url)
  await shows('h1', 'All 3 servers are serving clients.')
  const server = '--server=' + first // the page reads from it too, so it sees every write at once

  await t.test('names and data stay text', async () => {
    const name = '<img src=x onerror=alert(1)> #%41?\u202e'
    quoll('create', server, '/' + name, '</pre><script>alert(2)</script>\n\x1b[2J')
    await page.getByRole('link', { name: '<img src=x' }).click()
    await shows('#data', 'alert(2)')
    assert.deepEqual(await texts('#data'), ['</pre><script>alert(2)</script>\n\\u{1b}[2J'])
    assert.deepEqual(await texts('#crumbs a'), ['root', '<img src=x onerror=alert(1)> #%41?\\u{202e}'])
    assert.equal(await page.locator('#browser img, #browser script').count(), 0)
  })

  await t.test('a protected znode needs its password', async () => {
    quoll('create', server, '--auth=digest:zoë:sécret', '--acl=auth::r', '/secret', 'the plans')
    await load('/secret')
    await shows('#problem', 'does not allow you to read it')
    await page.getByLabel('Digest user').fill('zoë')
    await page.getByLabel('Password').fill('wrong')
    await click('Sign in')
    await shows('#problem', 'These credentials do not open this znode')
    await load('/zookeeper')
    await shows('#notice', 'does not show whether the password is right')
    await load('/secret')
    await click('Sign out zoë')
    await page.getByLabel('Password').fill('sécret')
    await click('Sign in')
    await shows('#data', 'the plans')
    assert.deepEqual(await texts('#acl li'), ['digest:zoë:x:r'])
    assert.ok(await page.locator('#notice').isHidden())
    await click('Sign out zoë')
    await shows('#problem', 'does not allow you to read it')
    assert.ok(await page.locator('#data').isHidden())
  })

  await t.test('a lock queue shows its holder and session', async () => {
    quoll('create', server, '/jobs', '{"owner": "billing", "retries": 3}')
    for (const [prefix, host] of [['_c_f2b6c1de-3f0a-4c57-9d11-5b0e7a9c4410-lock-', 'worker-1'], ['0a1b__lock__', 'worker-2']]) {
      await start(t, ['create', server, '-e', '-s', '/jobs/' + prefix, host], /\d{10}/)
    }
    await load('/jobs')
    await shows('#queue', 'worker-2')
    assert.deepEqual(await texts('#queue .state'), ['holder', 'waiting'])
    assert.ok(await page.getByText('use different recipes').isVisible())
    const session = /exclusive · (session 0x\w+) · worker-1/.exec((await texts('#queue small'))[0])?.[1]
    await checkLayout(page, 'lock')
    await page.locator('#queue a').first().click()
    await shows('#stat', String(session))
  })

  await t.test('the queue agrees with quoll holders, and follows it', async () => {
    txn(server, ['create /blocks', 'create /blocks/block-0000000000', 'create /blocks/block-0000000001'])
    await load('/blocks')
    await shows('#range', 'of 2')
    assert.ok(await page.locator('#lock').isHidden())

    /** @param {string} name */
    const contend = name => start(t, ['lock', server, '--limit=1', '--name=' + name, '/pool', '--', 'sh', '-c', 'echo in; exec sleep 600'], /./)
    const holder = await contend('first')
    const waiter = contend('second')
    await load('/pool')
    await shows('#queue', 'second')
    const listed = JSON.parse(quoll('holders', server, '--json', '/pool')).map((/** @type {{path: string}} */ c) => '#' + c.path)
    assert.deepEqual(await page.locator('#queue a').evaluateAll(links => links.map(a => a.getAttribute('href'))), listed)
    assert.deepEqual(await texts('#queue .state'), ['holder', 'waiting'])
    holder.child.kill()
    await waiter
    await shows('#queue li:has(.holds)', 'second')
  })

  await t.test('children come in pages', async () => {
    txn(server, ['create /many', ...Array.from({ length: 160 }, (_, i) => `create /many/n${100 + i}`)])
    await load('/many')
    await shows('#range', '1–100 of 160')
    await checkLayout(page, 'children')
    await page.getByLabel('Filter by prefix').fill('n15')
    await shows('#range', '1–10 of 10')
    await page.getByLabel('Filter by prefix').fill('n')
    await shows('#range', '1–100 of 160')
    await page.getByRole('link', { name: 'n199' }).focus()
    await click('Next')
    await shows('#range', '101–160 of 160')
    assert.equal((await texts('#children a'))[0], 'n200')
    assert.equal(await scrolled(), 0, 'a page is shown from its first row')
  })

  await t.test('going back from a child keeps the page, the filter and the focus', async () => {
    for (const back of [() => page.goBack(), () => page.locator('#crumbs').getByText('many').click()]) {
      await page.locator('#children').getByText('n250').focus()
      const before = await scrolled()
      await page.keyboard.press('Enter')
      await shows('#range', 'none')
      await back()
      await shows('#range', '101–160 of 160')
      assert.equal(await page.getByLabel('Filter by prefix').inputValue(), 'n')
      assert.deepEqual([await texts(':focus'), await scrolled()], [['n250'], before])
    }
  })

  await t.test('a znode follows changes, and the reader keeps their place', async () => {
    const before = await scrolled()
    quoll('create', server, '/many/n999')
    quoll('set', server, '/many', '\x01\x02')
    await shows('#data', '00000000  01 02')
    await shows('#range', '101–161 of 161')
    assert.deepEqual([await texts(':focus'), await scrolled()], [['n250'], before])
    await click('Previous')
    await shows('#range', '1–100 of 161')
  })

  await t.test('an empty page or filter does not hide the children', async () => {
    await click('Next')
    await shows('#range', '101–161 of 161')
    const names = await texts('#children a')
    txn(server, names.map(name => 'delete /many/' + name))
    await shows('#range', '1–100 of 100')
    txn(server, names.map(name => 'create /many/' + name))
    await page.getByLabel('Filter by prefix').fill('x')
    await shows('#range', 'none match the filter')
    await page.getByLabel('Filter by prefix').fill('')
    await shows('#range', '1–100 of 161')
  })

  await t.test('a double click signs in or out once', async () => {
    for (const label of ['Sign out zoë', 'Sign in']) {
      for (const detail of [1, 2]) await page.locator('#sign').dispatchEvent('click', { detail })
      assert.deepEqual(await texts('#sign'), [label])
    }
  })

  await t.test('cards show their client port', () => shows('.server .host', 'client port ' + first.split(':')[1]))

  await t.test('stopping the leader causes a failover', async () => {
    const old = (await page.locator('.server.leader h2').innerText()).slice(-1)
    await click('Stop server ' + old)
    await page.getByRole('button', { name: 'Start server ' + old }).dispatchEvent('click', { detail: 2 }) // of a double click
    await shows('h1', `Server ${old} is not responding.`)
    await page.locator('.server.leader').filter({ hasNotText: 'Server ' + old }).waitFor()
    await shows('#failover', `The failover from server ${old} to server`)
    await shows('#channels td.warn', 'down')
    await shows('#channels tr', 'connection refused')
    await checkLayout(page, 'failover')
    await click('Start server ' + old)
    await shows('h1', 'All 3 servers are serving clients.')
  })

  await t.test('the controls outlive all servers', async () => {
    for (const n of [1, 2, 3]) {
      await click('Stop server ' + n)
      await shows('button', 'Start server ' + n)
    }
    await page.reload()
    await shows('#problem', 'All servers are stopped.')
    for (const n of [1, 2]) await click('Start server ' + n)
    await shows('h1', '2 of 3 servers are serving clients.')
    await shows('#range', 'of 161')
  })
})
