// The animated ensemble: servers in a ring, their clients outside it, and messages in between.
import { $, fill, svg } from './dom.js'
import { t } from './strings.js'
import { clientsAt, inFlight, serversAt, shortName } from './types.js'

/** @import { Film, Message, Selection } from './types.js' */
/** @typedef {{x: number, y: number, r: number}} Place */

const center = { x: 280, y: 210 }
const crowd = 8 // with more messages in flight than this, their labels are shortened

/** @type {{message: Message, element: SVGElement, from: Place, to: Place, row: number}[]} */
let flights = []

/** @type {(text: string) => number} */
const widthOf = text => [...text].reduce((width, c) => width + (c > '\u1100' ? 15 : 8.4), 16)

/** @type {(className: string, width: number, height: number) => SVGElement} */
const pill = (className, width, height) => svg('rect', { class: className, x: -width / 2, y: -height / 2, width, height, rx: height / 2 })

/** @type {(text: string, y: number) => SVGElement} */
const badge = (text, y) => svg('g', { class: 'badge', transform: `translate(0 ${y})` }, pill('', widthOf(text), 20), svg('text', {}, text))

/**
 * Returns the place of each server and client, by name.
 * @param {Film} film
 * @param {number} frame
 */
function layout(film, frame) {
  const servers = serversAt(film, frame)
  const clients = clientsAt(film, frame)
  const n = servers.length
  const y = center.y + (n === 3 ? 44 : n % 2 ? 14 : 0) // an odd polygon reaches higher than low
  /** @type {Map<string, Place>} */
  const places = new Map()
  servers.forEach((server, i) => {
    const angle = (2 * Math.PI * (i + (n % 2 ? 0 : 0.5))) / n
    const at = { x: center.x + 165 * Math.sin(angle), y: y - (n === 3 ? 185 : 165) * Math.cos(angle), r: n > 7 ? 30 : 38 }
    places.set(server.name, at)
    const own = clients.filter(client => client.server === server.name)
    const side = at.x < center.x + 1 ? -1 : 1
    own.forEach((client, k) => {
      const x = Math.min(528, Math.max(32, at.x + side * 150))
      const rise = Math.abs(x - at.x) < 125 ? (at.y > center.y + 20 ? 62 : -62) : -20
      places.set(client.name, { x, y: Math.min(386, Math.max(22, at.y + rise)) + k * (at.y > center.y + 20 ? -50 : 50), r: 17 })
    })
  })
  return places
}

/**
 * Draws a frame.
 * @param {Film} film
 * @param {number} frame
 * @param {Selection} selected
 * @param {(what: Selection) => void} select
 */
export function drawStage(film, frame, selected, select) {
  const places = layout(film, frame)
  const place = (/** @type {string} */ name) => /** @type {Place} */ (places.get(name))
  /** @type {(what: string | Message, className: string, label: string, ...children: (SVGElement | false)[]) => SVGElement} */
  const control = (what, className, label, ...children) => {
    const key = typeof what === 'string' ? what : `${label} ${what.sent}`
    const element = svg('g', { class: className, role: 'button', tabindex: 0, 'aria-label': label, 'aria-pressed': String(what === selected), 'data-key': key }, ...children)
    if (typeof what === 'string') element.setAttribute('transform', `translate(${place(what).x} ${place(what).y})`)
    element.classList.toggle('selected', what === selected)
    element.onpointerdown = event => {
      event.stopPropagation()
      select(what)
    }
    element.onclick = event => event.detail === 0 && select(what) // from assistive technology
    element.onkeydown = event => {
      if (event.key !== 'Enter' && event.key !== ' ') return
      event.preventDefault()
      select(what)
    }
    return element
  }
  /** @type {(a: string, b: string, className: string) => SVGElement} */
  const wire = (a, b, className) => svg('line', { class: 'wire ' + className, x1: place(a).x, y1: place(a).y, x2: place(b).x, y2: place(b).y })

  const servers = serversAt(film, frame)
  const clients = clientsAt(film, frame)
  const blocked = film.frames[frame].blocked ?? []
  const wires = servers.flatMap((a, i) =>
    servers.slice(0, i).map(b => {
      if (blocked.includes(a.name + b.name) || blocked.includes(b.name + a.name)) return wire(a.name, b.name, 'blocked')
      return wire(a.name, b.name, a.leader === b.name || b.leader === a.name ? 'follows' : '')
    }),
  )
  const sessions = clients.filter(c => c.state.startsWith('connect')).map(c => wire(c.name, c.server, c.state === 'connected' ? 'session' : 'session trying'))
  const nodes = servers.map(s => {
    const { r } = place(s.name)
    const trouble = [s.paused && t('paused'), s.held && t('fsyncHeld')].filter(Boolean).join(', ')
    return control(s.name, 'node ' + s.role, `${s.name}, ${t(s.role)}`,
      svg('circle', { class: 'ring', r: r + 5 }), svg('circle', { class: 'body', r }),
      svg('text', { class: 'letter', y: -8 }, s.name), svg('text', { class: 'role', y: 15 }, t(s.role)), !!trouble && badge(trouble, r + 4))
  })
  const users = clients.map(c => {
    const name = shortName(c.name)
    const width = Math.max(44, widthOf(name) + 6)
    return control(c.name, 'node client ' + c.state, c.name, pill('ring', width + 9, 39), pill('body', width, 30), svg('text', {}, name), !!c.lock && badge(t('lockBadge'), 21))
  })

  const flying = (film.messages ?? []).filter(m => inFlight(m, frame) && places.has(m.from) && places.has(m.to))
  const labeled = flying.length <= crowd
  flights = flying.slice(0, 120).map((message, i) => {
    const words = message.label.split(' ')
    const text = message.n === 0 ? words[0] : labeled || message === selected ? message.label : message.kind === 'Vote' ? (words[1] ?? '–') : message.kind[0]
    const width = widthOf(text)
    const [from, to] = [place(message.from), place(message.to)]
    const angle = Math.atan2(to.y - from.y, to.x - from.x)
    const reach = Math.min(width / 2 / Math.abs(Math.cos(angle)), 11 / Math.abs(Math.sin(angle)))
    const late = (message.late || message.ended < 0) && frame > message.sent
    const element = control(message, `message ${message.kind}${late ? ' late' : ''}`, `${message.from} → ${message.to}: ${message.text}`,
      svg('path', { class: 'tip', d: `M${reach - 4} -7l13 7-13 7z`, transform: `rotate(${(angle * 180) / Math.PI})` }),
      pill('ring', width + 7, 29), pill('body', width, 22), svg('text', {}, text))
    const same = (/** @type {Message} */ m) => m.from === message.from && m.to === message.to
    const row = flying.slice(0, i).filter(same).length - (flying.filter(same).length - 1) / 2
    return { message, element, from, to, row: Math.max(-2.5, Math.min(2.5, row)) }
  })
  fill($('stage'), ...wires, ...sessions, ...nodes, ...users, ...flights.map(flight => flight.element)).onpointerdown = () => select(null)
}

/**
 * Moves the messages. One leaves half a frame before it is sent and lands half a frame before it
 * ends, so that it is on its way whenever the run stands still.
 * @param {number} position in frames
 */
export function moveStage(position) {
  for (const { message, element, from, to, row } of flights) {
    const age = position - message.sent + 0.5
    const left = message.ended < 0 ? Number.POSITIVE_INFINITY : message.ended - 0.5 - position
    const span = message.ended - message.sent
    let part = 0.36 * Math.min(1, age * 2)
    if (span > 1 && !message.late) part += (0.3 * Math.max(0, age - 0.5)) / (span - 0.5)
    if (left < 0.5 && !message.lost) part += (1 - part) * (1 - left * 2)
    const length = Math.hypot(to.x - from.x, to.y - from.y)
    const along = (from.r + part * (length - from.r - to.r)) / length
    const spread = Math.min(1, age * 2, message.lost ? 1 : left * 2)
    const side = (10 * spread) / length
    const x = from.x + (to.x - from.x) * along - (to.y - from.y) * side
    const y = from.y + (to.y - from.y) * along + (to.x - from.x) * side + row * 23 * spread
    element.setAttribute('transform', `translate(${x} ${y})`)
    element.setAttribute('opacity', String(Math.min(1, age * 8, left * (message.lost ? 2 : 8))))
  }
}
