import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { checkLayout, newPage, quoll, start } from './harness.js'

/** @import { Film, Lesson, Step, Violation } from '../../../lab/page/types.js' */

const root = fileURLToPath(new URL('../../..', import.meta.url))
const site = root + 'build/lab/'
const lessons = readFileSync(site + 'lessons/index.txt', 'utf8').split('\n').filter(line => line && line[0] !== '#')
const markup = '<img/src/onerror=alert(1)>'
/** The steps whose point is that nothing happens. Every other step must make a check come true. */
const uneventful = ['discovery step 2']

/**
 * Splits each step of a lesson in two, so that its checks are evaluated before its `do` lines.
 * @param {string} source
 */
const checkFirst = source => source.replace(/^---\n(?:(?!---).*\n)*/gm, step =>
  `${step.replace(/^do:.*\n/gm, '')}---\nsay: -\n${step.match(/^do:.*\n/gm)?.join('') ?? ''}`)

/**
 * Runs in the page. It goes through the open lesson in both languages, answers each question
 * wrongly, and returns what the student would have to scroll to, or cannot read. Only the text that has been read
 * may leave the window, and in full screen not even that.
 * @param {Step[]} steps
 */
function hiddenTexts(steps) {
  const click = (/** @type {string} */ selector) => document.querySelector(selector)?.dispatchEvent(new Event('click'))
  /** @type {string[]} */
  const hidden = []
  /** @type {(where: string, selector: string) => void} */
  const look = (where, selector) => {
    for (const element of document.querySelectorAll(selector)) {
      const box = element.getBoundingClientRect()
      const panel = (element.closest('.prose, #servers, #clients, .card') ?? document.body).getBoundingClientRect()
      const cut = Math.round(Math.max(panel.top - box.top, box.bottom - panel.bottom))
      if (cut > 0) hidden.push(`${where}: ${cut} pixels of "${element.textContent?.slice(0, 30)}"`)
    }
  }
  const lookAtLabels = (/** @type {string} */ where) => {
    for (const label of document.querySelectorAll('text')) {
      const { a, b } = label.getScreenCTM() ?? new DOMMatrix()
      const size = Number.parseFloat(getComputedStyle(label).fontSize) * Math.hypot(a, b)
      if (size < 10.5) hidden.push(`${where}: "${label.textContent}" is ${size.toFixed(1)} pixels high`)
    }
  }
  for (const _ of ['en', 'ko']) {
    while (click('[data-key=previous]'));
    for (const [n, { choices }] of steps.entries()) {
      if (n > 0) click('[data-key=onward]')
      look(`step ${n + 1}`, '.prose > *')
      click(`[data-key=${choices ? 'choice' + choices.findIndex(choice => !choice.right) : 'onward'}]`)
      click('[data-key=onward]') // skips to the explanation
      look(`step ${n + 1}`, '.then, #invariants .broken, #servers .server, #clients li')
      lookAtLabels(`step ${n + 1}`)
      document.body.style.height = '768px' // much faster than resizing the window
      look(`step ${n + 1} in full screen`, '.prose > *')
      document.body.style.height = ''
    }
    click('#language')
  }
  if (document.documentElement.scrollHeight > innerHeight) hidden.push('the bottom of the page')
  return hidden
}

test('the lab is under 6 MB', () => {
  const files = readdirSync(site, { recursive: true, encoding: 'utf8' })
  assert.ok(files.reduce((sum, file) => sum + statSync(site + file).size, 0) < 6e6)
})

test('the lab', async t => {
  const dir = mkdtempSync(tmpdir() + '/quoll-lab-')
  t.after(() => rmSync(dir, { recursive: true }))
  execFileSync('go', ['build', '-o', dir + '/engine', './lab/engine'], { cwd: root })
  /** The film of a native build without the overlay. @param {string} text */
  const native = text => JSON.parse(execFileSync(dir + '/engine', { input: JSON.stringify({ text }), encoding: 'utf8', maxBuffer: 1 << 28 })).film

  const opened = dir + '/opened'
  writeFileSync(opened, '')
  const [url] = await start(t, ['lab', opened], /http:[^#\s]+/)
  const page = await newPage(t)
  await page.setViewportSize({ width: 1280, height: 800 })
  /** @type {string[]} */
  const foreign = []
  page.context().on('request', request => request.url().startsWith(url) || request.url().startsWith('blob:') || foreign.push(request.url()))

  const idle = () => page.locator('body[aria-busy=false]').waitFor()
  const visit = (/** @type {string} */ fragment) =>
    page.evaluate(hash => new Promise(resolve => {
      addEventListener('hashchange', () => resolve(0), { once: true })
      history.replaceState(null, '', '#')
      location.hash = hash
    }), fragment).then(idle)
  const press = (/** @type {string} */ name) => page.getByRole('button', { name, exact: true }).click().then(idle)
  const select = (/** @type {string} */ name) => page.locator(`#stage [aria-label^="${name}"]`).first().press('Enter')
  const seek = (/** @type {number} */ frame) => page.locator('#scrub').fill(String(frame))
  const text = (/** @type {string} */ selector) => page.locator(selector).innerText()
  const script = () => page.locator('#script').inputValue()
  const finish = () => page.keyboard.press('End')
  /** @type {(source: string) => Promise<any>} */
  const inBrowser = source => page.evaluate(async ([path, text]) => (await import(path)).engine({ text }), ['./engine.js', source])

  /** Checks that the address, once it is up to date, opens the same picture. @param {RegExp} expected */
  const checkAddress = async expected => {
    await page.waitForURL(expected)
    const picture = () => Promise.all(['#guide', '#state', '#clock'].map(text))
    const [shown, { hash }] = [await picture(), new URL(page.url())]
    await visit('lesson=locks&lang=ko')
    await visit(hash)
    assert.deepEqual(await picture(), shown)
  }

  await page.goto(url)
  await idle()
  t.diagnostic(`interactive after ${Math.round(await page.evaluate(() => performance.now()))} ms`)

  await t.test('a step plays to its end, and steps back', async () => {
    const before = await text('#state')
    const frame = Number(await page.locator('#scrub').inputValue())
    await page.locator('#speed').selectOption('16')
    await press('Show me')
    await page.locator('#guide[data-stage=explain]').waitFor()
    assert.match(await text('#clients'), /create \/x: ok at 1:3/)
    for (let i = Number(await page.locator('#scrub').inputValue()); i > frame; i--) await page.keyboard.press('ArrowLeft')
    await page.waitForFunction(to => /** @type {HTMLInputElement} */ (document.getElementById('scrub')).valueAsNumber === to, frame)
    assert.equal(await text('#state'), before)
    await page.locator('#speed').selectOption('0.5')
    await checkLayout(page, 'lab')
  })

  for (const [i, name] of lessons.entries()) {
    const source = readFileSync(`${site}lessons/${name}.lesson`, 'utf8')
    const { lesson, film } = await inBrowser(source)
    await t.test('lesson ' + name, async () => {
      const language = i % 2 ? 'ko' : 'en'
      await visit(`lesson=${name}&lang=${language}`)
      assert.equal(await text('h1'), lesson.title[language])
      for (const [n, step] of lesson.steps.entries()) {
        assert.ok(step.checks.length > 0)
        assert.equal(step.failed, null, step.facts.join('\n'))
        const right = step.choices?.findIndex((/** @type {any} */ choice) => choice.right)
        await page.locator(`#guide[data-step="${n + 1}"][data-stage=predict] [data-key=${step.choices ? 'choice' + right : 'onward'}]`).press('Enter')
        // Draw every frame of the step, and collect any text that was not filled in.
        assert.deepEqual(await page.evaluate(({ from, to }) => {
          const scrub = /** @type {HTMLInputElement} */ (document.getElementById('scrub'))
          const gaps = []
          for (let frame = from; frame <= to; frame++) {
            scrub.valueAsNumber = frame
            scrub.dispatchEvent(new Event('input'))
            gaps.push(...(document.querySelector('main')?.textContent?.match(/\b(did|is|off)\.[a-z]\w+|undefined|NaN|\{\d\}|(R\d+)\2/g) ?? []))
          }
          return gaps
        }, { from: step.from, to: step.to }), [])
        assert.equal(await page.locator('#guide[data-stage=explain] .then').count(), 1)
        if (n + 1 < lesson.steps.length) await page.locator('[data-key=onward]').press('Enter')
      }
      // A broken rule violates an invariant or more, and always ends in harm that clients can see.
      const broken = await page.locator('#invariants .broken small').allInnerTexts()
      assert.equal(broken.some(line => line.startsWith('C-')), name.startsWith('break-'))
      if (!name.startsWith('break-')) assert.deepEqual(film, native(source))
    })

    await t.test(`lesson ${name} fits a screen of 1366 by 768`, async () => {
      await page.setViewportSize({ width: 1366, height: 657 }) // what the browser's own bars leave
      assert.deepEqual(await page.evaluate(hiddenTexts, lesson.steps), [])
    })

    await t.test(`lesson ${name} shows what it checks`, async () => {
      /** @type {{lesson: Lesson, film: Film}} */
      const { lesson, film } = await inBrowser(checkFirst(source))
      /** @type {Violation[]} */
      const watched = []
      for (let n = 0; n < lesson.steps.length; n += 2) {
        const [{ checks, failed }, { from, to }] = lesson.steps.slice(n, n + 2)
        const step = `step ${n / 2 + 1}`
        assert.equal(!failed, uneventful.includes(`${name} ${step}`), `${step}: do all checks hold before it runs?`)
        const violations = film.violations?.filter(v => from < v.frame && v.frame <= to) ?? []
        const claimed = checks?.filter(check => check.startsWith('violated')) ?? []
        const seen = violations.map(v => 'violated ' + v.check)
        assert.deepEqual(claimed, seen, `${step} claims [${claimed}], but the student watches [${seen}] happen`)
        watched.push(...violations)
      }
      assert.deepEqual(film.violations ?? [], watched, 'a violation happens in a setup')
    })
  }

  await t.test('the lesson on a real bug ends with the command that finds it', async () => {
    await visit('lesson=break-history&step=4&lang=en')
    await press('Show me')
    await finish()
    assert.match(await text('#guide .then'), /quoll jepsen --target zookeeper --zookeeper \S+ --nemesis crash-points$/)
    await checkLayout(page, 'lab-history')
  })

  await t.test('with the rule on again, there is no harm', async () => {
    await visit('lesson=break-quorum&step=2&lang=en')
    await press('Show me')
    await finish()
    await press('With the rule on')
    await finish()
    assert.doesNotMatch(await script(), /disable/)
    assert.equal(await page.locator('#invariants .broken').count(), 0)
    assert.match(await text('#guide .then'), /c2 still finds no \/x, but now that is allowed/)
    await checkAddress(new RegExp(`rule-on=1&at=${await page.locator('#scrub').inputValue()}&`))
  })

  await t.test('a disk can be imaged and rolled back', async () => {
    await visit('lang=en&run=' + encodeURIComponent('ensemble\nstart all\nrun 100ms'))
    await finish()
    for (const action of ['Image disk', 'Crash', 'Roll disk back']) {
      await select('A,')
      await press(action)
      await finish()
    }
    assert.match(await script(), /^image A$.*^crash A$.*^rollback A$/ms)
    assert.ok(await page.locator('#error').isHidden())
  })

  await t.test('the address opens the same picture', async () => {
    await visit('lesson=quorums&step=2&lang=ko')
    await press('English')
    await checkAddress(/step=2&lang=en/)
    await press('No, it waits for A and B')
    await page.waitForURL(/stage=watch&answer=2&at=\d+/) // while it plays
    assert.ok(await page.locator('#play.playing').isVisible())
    await seek(Number(await page.locator('#scrub').getAttribute('max')) - 1)
    await checkAddress(new RegExp(`at=${await page.locator('#scrub').inputValue()}&`))

    writeFileSync(opened, 'ensemble voters=4\nstart all')
    await visit('file')
    await page.waitForURL(/#run=ensemble/)
    writeFileSync(opened, 'ensemble voters=2\nstart all')
    const address = new URL(page.url()).hash
    await page.reload().then(idle)
    assert.equal(await page.locator('#servers .server').count(), 2, 'reloading shows the latest edit')
    await visit(address)
    assert.equal(await page.locator('#servers .server').count(), 4, 'the address does not depend on the file')

    writeFileSync(opened, 'ensemble\n' + '#'.repeat(340_000))
    await visit('file')
    await page.waitForURL(/#unshared$/)
    assert.match(await text('#unshared:visible'), /too long for an address/)
  })

  await t.test('nothing that the user wrote is lost silently', async () => {
    const loses = 'ensemble election=2 commit=1 # unsafe\nstart all\nleader C\nclient c1 at C\nisolate C\nc1 create /x 1\nrun 2s\nheal\n'
    const trace = readFileSync(root + 'internal/study/explore/profiles/bootstrap.trace', 'utf8')
    for (const source of [trace, loses]) {
      await page.locator('#script').fill(source)
      assert.match(await text('#notes'), /before your edits/)
      await press('한국어')
      await press('English')
      const [download] = await Promise.all([page.waitForEvent('download'), press('Save')])
      assert.equal(readFileSync(await download.path(), 'utf8'), source)
      for (const _ of ['as typed', 'unedited']) {
        await press('Run')
        assert.deepEqual([await script(), await text('#hash'), await page.locator('#error').isVisible()], [source, native(source).hash, false])
      }
    }
    await seek(0) // no action follows a violation
    await page.locator('#script').fill(loses + '# a draft')
    await press('Wait 1 s')
    assert.doesNotMatch(await script(), /a draft/)
    await press('Restore it')
    assert.equal(await script(), loses + '# a draft')
    assert.equal(await page.evaluate(() => dispatchEvent(new Event('beforeunload', { cancelable: true }))), false)
    await press('Run')
    await page.reload().then(idle)
  })

  await t.test('Space and a double click do not repeat an action', async () => {
    await visit('lesson=quorums&lang=en')
    await press('Show me')
    await finish()
    await page.getByRole('button', { name: 'Next', exact: true }).dblclick()
    assert.equal(await page.locator('#guide[data-step="2"][data-stage=predict]').count(), 1)
    await select('c1')
    await press('Write')
    const before = await script()
    await page.keyboard.press('Space')
    await page.locator('#play:not(.playing)').waitFor()
    await idle()
    assert.equal(await script(), before)
  })

  await t.test('an appended lesson is numbered as in the menu', async t => {
    await page.route('**/index.txt', route => route.fulfill({ body: [...lessons, 'mine'].join('\n') }))
    await page.route('**/mine.lesson', route => route.fulfill({ path: site + 'lessons/quorums.lesson' }))
    t.after(() => page.unrouteAll())
    await page.reload().then(idle)
    await visit('lesson=mine')
    assert.match(await text('.eyebrow'), /^Lesson (\d+) of \1$/)
    await visit('lesson=quorums')
  })

  await t.test('a check that is turned off is not shown as holding', async () => {
    await visit('run=' + encodeURIComponent('ensemble checks=-I-ACK\nstart all\nrun 100ms'))
    await finish()
    assert.equal(await page.locator('#invariants .unchecked').count(), 1)
  })

  await t.test('free play opens without a violation, whichever rules are off', async t => {
    t.after(() => page.reload().then(idle)) // clears the switches
    await press('Free play')
    const switches = await page.locator('#switches input').all()
    for (const box of switches) await box.check()
    await press('Start')
    assert.equal((await script()).match(/^disable /gm)?.length, switches.length)
    await finish()
    assert.equal(await page.locator('#invariants .broken').count(), 0)
    await select('c1')
    await press('Write')
    await finish()
    assert.equal(await page.locator('#invariants .broken').count(), 1)
  })

  await t.test('free play: every action, the URL and the saved file', async () => {
    await press('Free play')
    await page.getByLabel('7').check()
    await press('Start')
    assert.equal(await page.locator('#servers .server').count(), 7)
    await checkLayout(page, 'lab-free')
    await select('c1')
    await press('Write')
    await finish()
    const { messages } = native(await script())
    await seek(messages.findLast((/** @type {any} */ m) => m.kind === 'Proposal').sent)
    await select('G → B: Proposal')
    assert.match(await text('#actions'), /create \/x=1/)
    await press('Delay 10 ms')
    await finish()
    await seek(messages.findLast((/** @type {any} */ m) => m.kind === 'Proposal').sent + 1)
    await select('G → C: Proposal')
    await press('Drop (resets the link)')
    for (const [who, ...actions] of [
      ['c2', 'Watch', 'Lock', 'Sync + read'], ['c1', 'Write', 'Read', 'Lock', 'Give up the lock', 'Lock'], ['c2', 'Unlock', '→ C'],
      ['D,', 'Hold fsync', 'Release fsync', 'Pause 1 s', 'Isolate', 'Heal the network', 'with E', 'Heal the network'],
      ['G,', 'Power off', 'Restart', 'Add client'], ['F,', 'Crash'], ['c2', 'Freeze', 'Wake'],
    ]) {
      await finish()
      await select(who)
      for (const action of actions) {
        await press(action)
        assert.equal(await page.locator('#error').isVisible(), false, await text('#error'))
        await finish()
      }
    }
    assert.match(await script(), /delay G B Proposal.*\n(.*\n)*drop G C Proposal/)
    assert.equal(await page.locator('#stage [aria-label=c1]').textContent(), 'c1lock')
    assert.match(await text('#clients'), /c2 session ended/)
    assert.equal(await text('#hash'), native(await script()).hash)

    await seek(150)
    const shown = [await text('#state'), await text('#hash'), await text('#clock')]
    await page.waitForURL(/&at=150&/)
    await page.reload()
    await idle()
    assert.deepEqual([await text('#state'), await text('#hash'), await text('#clock')], shown)

    const [download] = await Promise.all([page.waitForEvent('download'), press('Save')])
    await download.saveAs(opened)
    assert.match(quoll('sim', opened), /c1 holds the lock/)
    await visit('file')
    assert.equal(await text('#hash'), shown[1])
  })

  await t.test('a plan and a scenario in UTF-16 open from a file', async () => {
    const plan = readFileSync(root + 'jepsen/sim/testdata/plans/stale-vote.plan.json', 'utf8')
    writeFileSync(opened, plan)
    await visit('file')
    await finish()
    assert.equal(await text('#hash'), native(plan).hash)

    const scenario = readFileSync(root + 'jepsen/sim/testdata/zk-2845.scenario', 'utf8')
    await page.locator('#file').setInputFiles({ name: 'a.scenario', mimeType: 'text/plain', buffer: Buffer.from('\ufeff' + scenario.replaceAll('\n', '\r\n'), 'utf16le') })
    await page.getByText(native(scenario).hash).waitFor()
  })

  await t.test('a shrunken failure ends at its violation', async () => {
    const shrunk = dir + '/shrunk'
    assert.throws(() => quoll('sim', root + 'docs/studies/unsafe.scenario', '--seeds', '1-20', '--shrink', '--out', shrunk))
    writeFileSync(opened, readFileSync(`${shrunk}/${readdirSync(shrunk).find(name => name.endsWith('.scenario'))}`))
    await visit('file')
    assert.equal(await page.locator('#invariants .broken').count(), 0)
    await finish()
    assert.ok((await page.locator('#invariants .broken').count()) > 0)
  })

  await t.test('a counterexample of the explorer plays to its violation', async () => {
    assert.throws(() => quoll('explore', 'unsafe-quorums', '--out', dir))
    const trace = readFileSync(dir + '/unsafe-quorums-violation.trace', 'utf8')
    for (const source of ['election\ndeliver A B\ndeliver B A', trace]) {
      writeFileSync(opened, source)
      await visit('file')
      assert.equal(await text('#hash'), native(source).hash)
      assert.equal(await page.locator('#invariants .broken').count(), 0)
      for (const frame of native(source).frames.keys()) {
        await seek(frame)
        assert.doesNotMatch(await text('main'), /\bdid\.[a-z]|undefined|NaN/)
      }
    }
    assert.match(await text('#invariants .broken'), /I-LC: B leads epoch 2 without 1:2/)
    await checkLayout(page, 'lab-trace')
  })

  await t.test('a scenario that loses a write passes only with the rule off', async () => {
    /** @type {(source: string) => Promise<string>} */
    const mark = source => page.evaluate(async ([path, text]) =>
      (await import(path)).engine({ text, transcript: true }).then((/** @type {any} */ response) => response.transcript, String), ['./engine.js', source])
    const run = 'ensemble\ndisable quorum\nstart all\nleader C\nclient c1 at C\nisolate C\nc1 create /x 1\nrun 2s\n'
    assert.match(await mark(run + 'expect lost write'), /expect lost write\n {2}Lost write: c1 was told/)
    assert.match(await mark(run.replace('disable quorum', '') + 'expect lost write'), /^Error: .*does not hold/)
    assert.match(await mark(run), /^Error: line 8: .*I-COMMITQ/)

    const example = readFileSync(root + 'examples/epoch-before-history.scenario', 'utf8')
    assert.match(await mark(example), /violated I-CEHIST.*expect lost write\n {2}Lost write: c1 was told/s)
    assert.match(await mark(example.replace('disable history', '')), /^Error: .*does not hold/)
  })

  await t.test('with a rule off, quoll sim ends as the lab does', async () => {
    for (const rule of ['confirmation', 'catch-up', 'quorum']) {
      const { film } = await inBrowser(readFileSync(`${site}lessons/break-${rule}.lesson`, 'utf8'))
      const failure = await page.evaluate(async ([path, text]) =>
        (await import(path)).engine({ text, transcript: true }).catch(String), ['./engine.js', film.script.join('\n')])
      const violations = film.violations.map((/** @type {Violation} */ v) => `${v.check}: ${v.text}`).join('\n')
      assert.equal(failure, `Error: line ${film.script.length}: "${film.script.at(-1)}": ${violations}`)
    }
  })

  await t.test('bad input gives a message, and never becomes markup', async () => {
    const run = (/** @type {string} */ source) => 'run=' + encodeURIComponent(source)
    writeFileSync(opened, Buffer.from([0x89, 0x50, 0xc3, 0x28]))
    for (const [fragment, message] of [
      [run('ensemble\n' + markup), `line 2: "${markup}"`], ['run=%E0%A4%A', 'line 1'], ['run=', 'empty'], [run('{"voters":'), 'plan'],
      ['lesson=' + markup, `no lesson “${markup}”`], ['at=x', 'must be a number'], ['nonsense', 'unknown part'], ['file', 'not text'],
      ['unshared', 'too long'],
    ]) {
      await visit(fragment)
      assert.ok((await page.locator('#error:visible').innerText()).includes(message), fragment)
    }
    rmSync(opened)
    await visit('file')
    assert.match(await text('#error'), /only its own quoll lab FILE can open/)
    await visit(run(`title: ${markup}\n---\nsay: **${markup}**\nsetup: ensemble\nsetup: start all\nsetup: run 1s\nsetup: client c1 at A\n` +
      'do: c1 create /<img> <img>\ncheck: ' + markup))
    await press('Show me')
    await finish()
    assert.equal(await text('h1'), markup)
    assert.match(await text('#servers'), /create \/<img>=<img>/)
    assert.ok((await text('#guide .warning')).includes(markup))
    assert.equal(await page.locator('img').count(), 0)
  })

  assert.deepEqual(foreign, [])
})

test('an action continues a typed scenario, and keeps its comments', async t => {
  const [url] = await start(t, ['lab'], /http:[^#\s]+/)
  const page = await newPage(t)
  const idle = () => page.locator('body[aria-busy=false]').waitFor()
  const press = (/** @type {string} */ name) => page.getByRole('button', { name, exact: true }).click().then(idle)
  await page.goto(url + '#run=ensemble&lang=en').then(idle)
  const typed = '# mine\nensemble\nstart all # three\n\nrun 1s\nclient c1 at A\n# a write\nc1 create /x 1\nrun 1s\n# the end\n'
  await page.locator('#script').fill(typed)
  await press('Run')
  await press('Wait 1 s')
  assert.equal(await page.locator('#script').inputValue(), typed + 'run 1s\nrun 3s')
  assert.equal(await page.locator('#notes').innerText(), '')

  await page.keyboard.press('Home')
  await press('Wait 1 s')
  assert.equal(await page.locator('#script').inputValue(), '# mine\nensemble\nrun 1s\nrun 3s')
  await press('Restore it')
  assert.ok((await page.locator('#script').inputValue()).startsWith(typed))
})
