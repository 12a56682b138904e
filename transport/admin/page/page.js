/**
 * The response to /overview; see overview.go.
 * @typedef {{id: number, host: string, client_port?: number, state: string, why?: string, zxid: string, behind: number, clients: number,
 *   waiting: number, received: number, average: number, longest: number, version: string, release?: string}} Server
 * @typedef {{uptime: number, sessions: number, ephemerals: number, watches: number, bytes: number, disk_free: number,
 *   reads: number, writes: number}} Here
 * @typedef {{state: string, round_trip_ms?: number, error?: string, error_age_ms?: number}} Channel
 * @typedef {{id: number, election: Channel, quorum: Channel, lag_ms?: number}} Peer
 * @typedef {{at: number, self: number, health: string, text: string, servers: Server[], here: Here, peers?: Peer[],
 *   subtrees: {name: string, znodes: number, bytes: number}[] | null}} Overview
 */
/** @typedef {[name: string, value: string, warn?: boolean]} Fact */
/** @typedef {ReturnType<typeof newCard>} Card */

export const every = 2000 // ms between polls
const timeout = 5000 // ms for a response
const points = 60 // of each curve
/** @param {string} id */
export const $ = id => /** @type {HTMLElement} */ (document.getElementById(id))
/** @type {Map<number, Card>} */
const cards = new Map() // by server ID
let heard = 0 // time of the last response
let timer = 0

/**
 * Creates an element. The text is never interpreted as markup.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name @param {string} [className] @param {string} [text]
 */
export function element(name, className, text) {
  const e = document.createElement(name)
  if (className) e.className = className
  if (text !== undefined) e.textContent = text
  return e
}

/** Sets a text only if it differs, which keeps a selection and spares screen readers. @param {HTMLElement} e @param {string} text */
export function setText(e, text) {
  if (e.textContent !== text) e.textContent = text
}

/**
 * Replaces the children that differ, so that the reader's focus, selection and scroll position stay.
 * @param {HTMLElement} parent @param {Element[]} children
 */
export function update(parent, children) {
  const focused = parent.contains(document.activeElement) && document.activeElement?.getAttribute('href')
  const old = [...parent.children]
  const next = children.map(child => {
    const i = old.findIndex(e => e.isEqualNode(child))
    return i < 0 ? child : old.splice(i, 1)[0]
  })
  for (const e of old) e.remove()
  for (const [i, e] of next.entries()) if (parent.children[i] !== e) parent.insertBefore(e, parent.children[i] ?? null)
  if (focused) [...parent.querySelectorAll('a')].find(a => a.getAttribute('href') === focused)?.focus({ preventScroll: true })
}

/** The credentials of the sign-in form. @type {{headers: Record<string, string>}} */
export const viewer = { headers: {} }

/** Sends a request that times out, also while its body is read. @param {string} url @param {RequestInit} [options] */
export function request(url, options) {
  const signals = [AbortSignal.timeout(timeout), options?.signal ?? []].flat()
  return fetch(url, { ...options, cache: 'no-store', signal: AbortSignal.any(signals) })
}

/** Dates what is stale, in local time. Swedish dates are those of ISO 8601. @param {number} at */
export const since = at => `The data shown is from ${new Date(at).toLocaleString('sv')}.`

/** @param {string} name @param {Record<string, string>} attributes */
function shape(name, attributes) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const key in attributes) e.setAttribute(key, attributes[key])
  return e
}

/** Escapes invisible and bidirectional control characters. @param {string} text */
export const visible = text => text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, c => '\\u{' + c.codePointAt(0)?.toString(16) + '}')

export const whole = new Intl.NumberFormat('en')
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 })
/** @param {number} n */
const count = n => n < 100000 ? whole.format(n) : short.format(n)

/** @param {number} n */
export function bytes(n) {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
  let i = 0
  for (; n >= 1000 && i < units.length - 1; i++) n /= 1000
  return (i && n < 10 ? n.toFixed(1) : Math.round(n)) + ' ' + units[i]
}

/** @param {number} ms */
function time(ms) {
  const s = Math.round(ms / 1000)
  if (s < 120) return s + ' s'
  if (s < 7200) return Math.round(s / 60) + ' min'
  if (s < 172800) return Math.round(s / 3600) + ' h'
  return Math.round(s / 86400) + ' days'
}

/** @param {number} ms */
const milliseconds = ms => (ms && ms < 10 ? ms.toFixed(ms < 1 ? 2 : 1) : whole.format(Math.round(ms))) + ' ms'

/** @param {HTMLElement} dl @param {Fact[]} rows */
export function list(dl, rows) {
  update(dl, rows.flatMap(([name, value, warn]) => [element('dt', '', name), element('dd', warn ? 'warn' : '', value)]))
}

function newCard() {
  const card = { root: element('article'), title: element('h2'), state: element('span', 'state'), host: element('p', 'host'), why: element('p', 'why'),
    rate: element('div', 'rate'), now: element('p'), unit: element('small', '', 'requests/s'), number: new Text(), area: shape('path', { class: 'area' }), line: shape('path', {}),
    facts: element('dl'), rates: /** @type {number[]} */ ([]), before: /** @type {{at: number, received: number} | undefined} */ (undefined) }
  const top = element('div')
  const svg = shape('svg', { viewBox: '0 0 ' + (points - 1) + ' 20', preserveAspectRatio: 'none', 'aria-hidden': 'true' })
  svg.append(card.area, card.line)
  card.now.append(card.number, card.unit)
  card.rate.append(card.now, svg)
  top.append(card.title, card.state)
  card.root.append(top, card.host, card.why, card.rate, card.facts)
  return card
}

/** @param {Card} card */
function draw(card) {
  const top = Math.max(10, ...card.rates)
  const from = points - card.rates.length
  const line = card.rates.map((rate, i) => (i ? 'L' : 'M') + (from + i) + ' ' + (19 - 18 * rate / top).toFixed(2)).join('')
  card.line.setAttribute('d', line)
  card.area.setAttribute('d', line && line + 'L' + (points - 1) + ' 20L' + from + ' 20Z')
}

/** @type {Record<string, string>} */
const states = { gone: 'unreachable', looking: 'not serving', unknown: 'unknown' }

/** @param {Server} s @param {Overview} view */
function showServer(s, view) {
  const card = cards.get(s.id) ?? newCard()
  cards.set(s.id, card)
  const serves = !['gone', 'looking', 'unknown'].includes(s.state)
  card.root.className = 'server ' + (/^[a-z-]+$/.test(s.state) ? s.state : '')
  card.title.textContent = view.servers.length === 1 ? 'This server' : 'Server ' + s.id
  card.state.textContent = states[s.state] || s.state
  const here = s.id === view.self && view.servers.length > 1 ? 'this server' : ''
  card.host.textContent = [s.host, s.client_port && 'client port ' + s.client_port, here].filter(Boolean).join(' · ')
  card.host.hidden = !card.host.textContent
  card.why.hidden = serves
  card.why.textContent = s.why || 'Running, but not accepting clients until it has a leader.'
  card.rate.hidden = card.facts.hidden = !serves
  if (!serves) {
    card.rates = []
    card.before = undefined
    return card
  }
  const before = card.before
  if (before && view.at > before.at) {
    if (s.received >= before.received) card.rates.push((s.received - before.received) * 1000 / (view.at - before.at))
    if (card.rates.length > points) card.rates.shift()
  }
  if (!before || view.at > before.at) card.before = { at: view.at, received: s.received }
  const rate = card.rates.at(-1)
  card.number.data = rate === undefined ? '–' : count(Math.round(rate))
  draw(card)
  /** @type {Fact[]} */
  const rows = [['Clients', count(s.clients)], ['Latency', milliseconds(s.average) + ' avg, ' + milliseconds(Math.max(s.longest, Math.ceil(s.average))) + ' max'], ['Outstanding', count(s.waiting), s.waiting > 1000]]
  if (view.servers.length > 1) rows.push(['Lag', s.behind < 0 ? 'an epoch or more' : s.behind ? count(s.behind) + ' txns' : 'none', s.behind < 0 || s.behind > 10000])
  rows.push(['Last zxid', s.zxid], ['Version', s.release ?? s.version.replace(/([0-9a-f]{7})[0-9a-f]{33}/, '$1'), view.servers.some(o => o.version && o.version !== s.version)])
  list(card.facts, rows)
  return card
}

/** @param {number} id @param {string} name @param {Channel} channel @param {number} [lag] */
function channelRow(id, name, channel, lag) {
  const row = element('tr')
  const failed = ['down', 'blocked'].includes(channel.state)
  const error = channel.error ? time(channel.error_age_ms ?? 0) + ' ago: ' + visible(channel.error) : ''
  row.append(element('td', '', 'Server ' + id), element('td', '', name), element('td', failed ? 'warn' : '', channel.state),
    element('td', '', channel.round_trip_ms ? milliseconds(channel.round_trip_ms) : '–'),
    element('td', (lag ?? 0) > 5000 ? 'warn' : '', lag === undefined ? '–' : milliseconds(lag)), element('td', '', error))
  return row
}

/** @param {Overview} view */
function show(view) {
  $('health').className = view.health
  $('text').textContent = view.text
  $('seen').textContent = view.servers.length > 1 ? 'Live view from server ' + view.self + '.' : 'Live view.'
  document.title = (view.health === 'good' ? '' : '⚠ ') + view.text
  const shown = view.servers.map(s => showServer(s, view).root)
  for (const id of cards.keys()) if (!view.servers.some(s => s.id === id)) cards.delete(id)
  if (shown.length !== $('servers').children.length || shown.some((e, i) => e !== $('servers').children[i])) $('servers').replaceChildren(...shown)

  const peers = view.peers ?? []
  $('network').hidden = !peers.length
  $('channels').replaceChildren(...peers.flatMap(p => [channelRow(p.id, 'election', p.election), channelRow(p.id, 'quorum', p.quorum, p.lag_ms)]))

  const largest = Math.max(1, ...(view.subtrees || []).map(t => t.bytes))
  $('largest').replaceChildren(...(view.subtrees || []).map(t => {
    const row = element('tr'), first = element('td'), bar = element('span', 'bar')
    const name = t.name === '/other' ? 'all others' : '/' + visible(t.name)
    const text = element('span', 'name', name)
    text.title = name
    bar.style.width = 100 * t.bytes / largest + '%'
    first.append(text, bar)
    row.append(first, element('td', '', count(t.znodes)), element('td', '', bytes(t.bytes)))
    return row
  }))
  const here = view.here
  /** @param {number} ms */
  const latency = ms => ms < 0 ? 'no recent requests' : milliseconds(ms)
  /** @type {Fact[]} */
  const rows = [['Uptime', here.uptime ? time(here.uptime) : 'not serving'], ['Read latency, p99', latency(here.reads)],
    ['Write latency, p99', latency(here.writes)], ['Sessions', count(here.sessions)], ['Watches', count(here.watches)],
    ['Ephemeral znodes', count(here.ephemerals)], ['Data size', bytes(here.bytes)]]
  if (here.disk_free) rows.push(['Free disk space', bytes(here.disk_free), here.disk_free < 1e9])
  list($('facts'), rows)
  $('below').hidden = false
}

// lost reports that this page's server is unreachable and that the data shown is stale.
function lost() {
  $('health').className = 'lost'
  $('text').textContent = 'This server is not responding.'
  $('seen').textContent = heard ? since(heard) : 'No data has been received yet.'
  document.title = '⚠ not responding'
}

export async function ask() {
  clearTimeout(timer)
  try {
    const answer = await request('overview', { headers: viewer.headers })
    if (!answer.ok) throw new Error(answer.statusText)
    const view = await answer.json()
    heard = Date.now()
    show(view)
  } catch (e) {
    console.warn(e)
    lost()
  }
  clearTimeout(timer)
  if (!document.hidden) timer = setTimeout(ask, every)
}

document.addEventListener('visibilitychange', () => { if (!document.hidden) ask() })
ask()
