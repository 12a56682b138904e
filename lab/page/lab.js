// The lab. A run is a script, which the engine plays from its start whenever it changes. Acting on
// a run cuts the script at the playhead and appends statements. The URL holds the script.
import { $, fill, html } from './dom.js'
import { commented, showText, textToSave } from './editor.js'
import { decode, download, engine } from './engine.js'
import { drawLesson, drawRun } from './guide.js'
import { Player } from './player.js'
import { language, local, setLanguage, switches, t } from './strings.js'

/** @import { Progress } from './guide.js' */
/** @import { Film, Lesson, Prose } from './types.js' */

/** How far a free run continues after the last action: long enough for a session to expire. */
const lookahead = 'run 3s'
/** The longest fragment that all browsers accept in an address. */
const mostFragment = 1_000_000
/** Browsers limit how often a page may change its address. */
const rememberMs = 350
const heartbeats = /** @type {HTMLInputElement} */ ($('heartbeats'))

/**
 * What is open. source holds the URL parameters that load it, and served means that the text is the
 * FILE of `quoll lab FILE`. A lesson's run with the rule on has the lesson's explanation.
 * @type {{source: Record<string, string>, text: string, film: Film, lesson?: Lesson, served?: boolean,
 *   explanation?: Prose} | undefined}
 */
let current
/** @type {Progress} */
let progress = { step: 0, stage: 'predict', answer: -1 }
/** The URL fragment of the lesson that a free run has left. */
let origin = ''
/** Counts requests, so that only the latest takes effect. */
let requests = 0
let pending = 0 // tasks
let remembering = 0 // a timer
let remembered = 0 // when the address last changed
let routed = '' // the last fragment that the page has opened or written

const breaks = (/** @type {string} */ name) => name.startsWith('break-')
/** The names of the lessons, in the order of the menu. */
const course = download('lessons/index.txt').then(text => text.split(/[\r\n]+/).map(line => line.trim())
  .filter(line => line && line[0] !== '#').sort((a, b) => Number(breaks(a)) - Number(breaks(b))))
/** @type {string[]} */
let names = []
const lessonText = (/** @type {string} */ name) => download(`lessons/${encodeURIComponent(name)}.lesson`)

const player = new Player({
  act: statements => attempt(() => branch(statements)),
  moved: remember,
  rest() {
    if (current?.lesson && progress.stage === 'watch' && player.frame === player.last) {
      setProgress({ stage: 'explain' })
      $('guide').scrollIntoView({ block: 'nearest' })
    }
  },
  beyond(play) {
    if (pending > 0) return // continuing the old run would discard the action that is being played
    if (!current?.lesson) {
      if (!current?.film.frames[player.last].fixed) attempt(() => branch(['run 1s']))
    } else if (progress.stage === 'predict') watch(-1, play)
    else if (play) {
      player.seek(current.lesson.steps[progress.step].from)
      player.play()
    }
  },
})

/**
 * Runs a task and shows its error, if any. What was open stays open.
 * @param {() => Promise<unknown>} task
 */
async function attempt(task) {
  pending++
  document.body.ariaBusy = 'true'
  let failed = true
  try {
    await task()
    $('error').hidden = true
    failed = false
  } catch (error) {
    fill($('error'), t('failed', error instanceof Error ? error.message : String(error))).hidden = false
    $('error').scrollIntoView({ block: 'nearest' })
  }
  $('loading').hidden = true
  document.body.ariaBusy = String(--pending > 0)
  if (!failed) remember()
}

/**
 * Plays a text and makes it current. It returns nothing if a later request has overtaken it.
 * @param {Record<string, string>} source
 * @param {string} text
 */
async function load(source, text) {
  const request = ++requests
  const response = await engine({ text, heartbeats: heartbeats.checked })
  if (request !== requests) return undefined
  current = { source, text, ...response }
  for (const main of document.querySelectorAll('main')) main.hidden = false
  $('loading').hidden = true
  return current
}

/** @type {(film: Film, statements: number) => number} */
function frameAfter(film, statements) {
  const frame = film.frames.findIndex(f => f.done >= statements)
  return frame < 0 ? film.frames.length - 1 : frame
}

/** @type {(film: Film, frame: number) => void} */
function showRun(film, frame) {
  // Stopping at the last event instead of the end of the lookahead keeps the script short.
  const final = film.frames.length - 1
  const idle = film.script.at(-1) === lookahead && !film.frames[final].events && !film.violations?.some(v => v.frame === final)
  player.load(film, idle ? final - 1 : final, frame)
  drawGuide()
}

const parts = ['lesson', 'run', 'file', 'unshared', 'rule-on', 'step', 'stage', 'answer', 'at', 'lang', 'heartbeats']

/**
 * Opens what an address names. The browser's history holds what an address cannot say.
 * @param {string} address
 */
async function route(address) {
  routed = location.hash
  /** @type {{served?: boolean, fragment?: string}} */
  const state = history.state ?? {}
  const url = new URLSearchParams((state.fragment ?? new URL(address).hash).slice(1))
  if (url.has('lang')) translate(url.get('lang'))
  names = await course
  const number = (/** @type {string} */ key) => {
    if (!/^\d*$/.test(url.get(key) ?? '')) throw new Error(t('notANumber', key))
    return Number(url.get(key))
  }
  const [step, at, answer] = ['step', 'at', 'answer'].map(number)
  const unknown = [...url.keys()].find(key => !parts.includes(key))
  if (unknown !== undefined) throw new Error(t('badLink', unknown.slice(0, 40)))
  if (url.has('unshared')) throw new Error(t('tooLongToShare'))
  heartbeats.checked = url.has('heartbeats')
  const [run, name] = [url.get('run'), url.get('lesson') ?? names[0]]
  if (!names.includes(name)) throw new Error(t('noLesson', name.slice(0, 40)))
  // Reloading shows the latest edit of a served file. The address holds its text for everyone else.
  const file = url.has('file') || state.served ? await download('file').catch(error => {
    if (run === null) throw error.cause === 404 ? new Error(t('noFile')) : error
    return undefined
  }) : undefined
  const text = file ?? run
  const opened = await (text === null ? load({ lesson: name }, await lessonText(name)) : load({ run: text }, text))
  if (!opened) return
  opened.served = file !== undefined
  player.selected = null
  if (!opened.lesson) return showRun(opened.film, at)
  go(Math.max(0, Math.min(opened.lesson.steps.length, step) - 1))
  if (url.has('rule-on')) return void await playWithRuleOn(url.has('at') ? at : undefined)
  const stage = /** @type {const} */ (['watch', 'explain']).find(name => name === url.get('stage'))
  const { from, to } = opened.lesson.steps[progress.step]
  player.load(opened.film, stage ? to : from, url.has('at') ? at : from)
  if (stage) setProgress({ stage, answer: answer - 1 })
}

function fragment() {
  if (!current) return location.hash
  const url = new URLSearchParams(current.source)
  if (current.lesson) {
    url.set('step', String(progress.step + 1))
    if (progress.stage !== 'predict') url.set('stage', progress.stage)
    if (progress.answer >= 0) url.set('answer', String(progress.answer + 1))
  }
  // A link to the start of a step stays right when the lesson is edited.
  const atStart = player.frame === current.lesson?.steps[progress.step]?.from
  if (!atStart) url.set('at', String(player.frame))
  if (heartbeats.checked) url.set('heartbeats', '1')
  url.set('lang', language)
  return '#' + url
}

/** @param {'pushState' | 'replaceState'} how */
function setAddress(how) {
  const whole = fragment()
  const fits = whole.length <= mostFragment
  history[how]({ served: current?.served, fragment: fits ? undefined : whole }, '', fits ? whole : '#unshared')
  $('unshared').hidden = fits
  remembered = performance.now()
  routed = location.hash
}

/** Updates the address as soon as the browser allows it, unless the user has just entered another. */
function remember() {
  clearTimeout(remembering)
  const update = () => current && pending === 0 && location.hash === routed && setAddress('replaceState')
  remembering = setTimeout(update, remembered + rememberMs - performance.now())
}

/**
 * Opens a script or a file as a new entry in the browser's history.
 * @param {string} text
 * @param {number} statements where to put the playhead
 */
async function open(text, statements) {
  const opened = await load({ run: text }, text)
  if (opened?.lesson) go(0)
  else if (opened) showRun(opened.film, frameAfter(opened.film, statements))
  if (opened) setAddress('pushState')
}

/**
 * Plays the open lesson as a free run in which no rule is turned off.
 * @param {number} [frame] where to put the playhead; by default, at the start of the first step
 */
async function playWithRuleOn(frame) {
  if (!current?.lesson) return undefined
  const { film, lesson, source } = current
  origin = fragment()
  const opened = await load({ ...source, 'rule-on': '1' }, film.script.filter(line => !line.startsWith('disable ')).join('\n'))
  if (!opened) return undefined
  opened.explanation = lesson.ruleOn
  const setup = film.frames[lesson.steps[0].from].done - (film.disabled?.length ?? 0)
  showRun(opened.film, frame ?? frameAfter(opened.film, setup))
  return opened
}

/**
 * Continues from the playhead with other statements.
 * @param {string[]} statements
 */
async function branch(statements) {
  if (!current) return
  const { done, resume, fixed } = current.film.frames[player.frame]
  if (fixed) throw new Error(t('fixed'))
  const play = statements.length > 0 && (player.playing || player.frame === player.last)
  const before = [...current.film.script.slice(0, done), ...(resume ?? [])]
  const waits = statements[0]?.startsWith('run ')
  if (current.lesson) origin = fragment()
  const kept = commented(current.text, current.film.script.slice(0, done))
  await open([...kept, ...(resume ?? []), ...statements, lookahead].join('\n'), before.length + (waits ? 0 : statements.length))
  if (play || waits) player.play()
}

/** @param {Partial<Progress>} change */
function setProgress(change) {
  progress = { ...progress, ...change }
  drawGuide()
  remember()
}

/** @param {number} index of a step of the lesson */
function go(index) {
  if (!current?.lesson) return
  const { from, to, choices } = current.lesson.steps[index]
  player.load(current.film, from, from)
  setProgress({ step: index, stage: from === to && !choices ? 'explain' : 'predict', answer: -1 })
}

/** @type {(answer: number, play: boolean) => void} */
function watch(answer, play) {
  if (!current?.lesson) return
  const { from, to } = current.lesson.steps[progress.step]
  player.load(current.film, to, from)
  setProgress({ stage: 'watch', answer })
  if (play || from === to) player.play()
  else player.step(1)
  $('scene').scrollIntoView({ block: 'nearest' })
}

function drawGuide() {
  if (!current) return
  const { film, lesson, source, text, explanation } = current
  document.title = `${lesson ? local(lesson.title) : t('freePlay')} · ${t('name')}`
  if (!lesson) {
    showText(text, film.script, lookahead)
    drawRun(film, local(explanation ?? {}), { open: edited => attempt(() => open(edited, Infinity)), save, back: origin ? () => location.assign(origin) : undefined })
    return
  }
  const index = names.indexOf(source.lesson)
  const place = index < 0 ? t('ownLesson') : breaks(source.lesson) ? t('breakIt') : t('lessonOf', index + 1, names.filter(name => !breaks(name)).length)
  const mend = async () => {
    if (await playWithRuleOn()) setAddress('pushState')
  }
  drawLesson(lesson, place, progress, {
    go,
    watch: answer => watch(answer, true),
    skip: () => player.seek(player.last),
    leave: () => attempt(() => branch([])),
    next: index >= 0 && names[index + 1] ? () => location.assign('#lesson=' + names[index + 1]) : undefined,
    mend: film.disabled ? () => attempt(mend) : undefined,
  })
}

function save() {
  const link = Object.assign(html('a', ''), { download: current?.film.trace ? 'run.trace' : 'run.scenario', href: URL.createObjectURL(new Blob([textToSave()])) })
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
}

const dialog = (/** @type {string} */ id) => /** @type {HTMLDialogElement} */ ($(id))

async function showMenu() {
  const items = await Promise.all((await course).map(async name => {
    const outline = await lessonText(name).then(text => engine({ text, outline: true })).catch(() => undefined) // opening it shows the error
    const link = html('a', '', html('b', '', outline?.lesson ? local(outline.lesson.title) : name), html('small', '', local(outline?.lesson?.summary ?? {})))
    Object.assign(link, { href: '#lesson=' + encodeURIComponent(name), onclick: () => dialog('menu').close(), ariaCurrent: name === current?.source.lesson ? 'page' : null })
    return { name, item: html('li', '', link) }
  }))
  fill($('learn'), ...items.filter(({ name }) => !breaks(name)).map(({ item }) => item))
  fill($('break'), ...items.filter(({ name }) => breaks(name)).map(({ item }) => item))
  dialog('menu').showModal()
}

/** @param {string | null} to a language */
function translate(to) {
  setLanguage(to)
  for (const e of document.querySelectorAll('[data-t]')) e.textContent = t(e.getAttribute('data-t') ?? '')
  for (const e of document.querySelectorAll('[data-label]')) {
    e.ariaLabel = t(e.getAttribute('data-label') ?? '')
    if (e instanceof HTMLButtonElement) e.title = e.ariaLabel
  }
}

/** @type {(type: string, value: string, label: HTMLElement) => HTMLElement} */
const option = (type, value, label) => html('label', '', Object.assign(html('input', ''), { type, name: type, value, checked: value === '5' }), ' ', label)
$('sizes').append(...['3', '4', '5', '6', '7'].map(n => option('radio', n, html('span', '', n))))
for (const rule of switches) {
  const label = html('span', '')
  label.dataset.t = 'off.' + rule
  $('switches').append(option('checkbox', rule, label))
}

$('start').onclick = () => {
  const chosen = (/** @type {string} */ id) => [...$(id).querySelectorAll('input')].filter(input => input.checked).map(input => input.value)
  const script = [`ensemble voters=${chosen('sizes')}`, 'start all', 'run 100ms']
  script.push('client c1 at A', 'client c2 at B', 'run 1ms')
  // The rules go off last, or the start of the ensemble would already violate an invariant.
  script.push(...chosen('switches').map(rule => 'disable ' + rule))
  origin = ''
  dialog('new').close()
  attempt(() => open([...script, lookahead].join('\n'), script.length))
}
$('pick').onclick = () => $('file').click()
$('file').onchange = () => {
  const input = /** @type {HTMLInputElement} */ ($('file'))
  const [file] = input.files ?? []
  input.value = ''
  dialog('new').close()
  if (file) attempt(async () => open(await decode(file), 0))
}
$('show-menu').onclick = () => attempt(showMenu)
$('show-new').onclick = () => dialog('new').showModal()
for (const close of document.querySelectorAll('.close')) close.addEventListener('click', () => close.closest('dialog')?.close())
$('language').onclick = () => {
  translate(language === 'en' ? 'ko' : 'en')
  drawGuide()
  player.draw()
  remember()
}
$('theme').onclick = () => {
  const root = document.documentElement
  const dark = root.className ? root.className === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches
  root.className = dark ? 'light' : 'dark'
}
heartbeats.onchange = () => attempt(async () => {
  if (!current) return
  const { at, done } = current.film.frames[player.frame]
  const { source, text, served, explanation } = current
  const opened = await load(source, text)
  if (opened) Object.assign(opened, { served, explanation })
  if (opened?.lesson) go(progress.step)
  else if (opened) showRun(opened.film, opened.film.frames.findLastIndex(f => f.at <= at && f.done <= done))
})
addEventListener('hashchange', event => attempt(() => route(event.newURL)))

translate(navigator.language.slice(0, 2))
attempt(() => route(location.href))
