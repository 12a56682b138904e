// The space-time diagram: a line for each server and client, an arrow for each message, and a
// column for each frame, however much time lies between two of them.
import { $, fill, svg } from './dom.js'
import { clientsAt, serversAt, shortName } from './types.js'

/** @import { Film } from './types.js' */

let column = 26
let playhead = 0
let shown = 0
/** @type {SVGElement | undefined} */
let sheet

/** @type {(us: number) => string} */
const duration = us => (us < 1e6 ? `${Math.round(us / 1e3)} ms` : `${(us / 1e6).toFixed(1)} s`)

/**
 * Draws the frames around one.
 * @param {Film} film
 * @param {number} frame
 * @param {number} last the last frame that may be revealed
 * @param {(frame: number) => void} seek
 */
export function drawDiagram(film, frame, last, seek) {
  const diagram = $('diagram')
  const { width, height, left } = diagram.getBoundingClientRect()
  const rem = Number.parseFloat(getComputedStyle(document.documentElement).fontSize)
  column = 2.1 * rem
  playhead = width * 0.84
  const first = Math.max(0, frame - Math.ceil(playhead / column) - 1)
  const end = Math.min(last, frame + Math.ceil((width - playhead) / column) + 1)
  const names = [...serversAt(film, end), ...clientsAt(film, end)].map(one => one.name)
  const row = (height - 1.5 * rem) / names.length
  const y = (/** @type {string} */ name) => 1.5 * rem + (names.indexOf(name) + 0.5) * row
  const parts = []
  /** @type {Map<number, [className: string, text: string]>} what the column after a frame shows */
  const captions = new Map()
  for (let i = first; i <= end; i++) {
    const x = i * column
    const gap = i > 0 ? film.frames[i].at - film.frames[i - 1].at : 0
    if (gap >= 5000) {
      parts.push(svg('line', { class: 'pause', x1: x - column / 2, x2: x - column / 2, y1: 1.5 * rem, y2: height }))
      captions.set(i - 1, ['gap', '+' + duration(gap)])
    }
    const lives = [...serversAt(film, i).map(s => [s.name, s.role]), ...clientsAt(film, i).map(c => [c.name, c.state === 'connected' ? 'client' : 'client absent'])]
    for (const [name, look] of lives) parts.push(svg('line', { class: 'life ' + look, x1: x, x2: x + (i < last ? column : 4), y1: y(name), y2: y(name) }))
    for (const { who, kind } of film.frames[i].events ?? []) {
      if (kind === 'commits') parts.push(svg('circle', { class: 'dot', cx: x, cy: y(who), r: 0.4 * rem }))
      if (kind === 'durable') parts.push(svg('rect', { class: 'dot durable', x: x - 0.25 * rem, y: y(who) - 0.25 * rem, width: 0.5 * rem, height: 0.5 * rem }))
    }
  }
  for (const m of film.messages ?? []) {
    if (m.sent > end || (m.ended >= 0 && m.ended < first) || !names.includes(m.from) || !names.includes(m.to)) continue
    const open = m.ended < 0 || m.ended > last
    const [x1, y1] = [m.sent * column, y(m.from)]
    const x2 = (open ? last + 0.4 : m.ended) * column
    const y2 = y1 + (y(m.to) - y1) * (open || m.lost ? 0.45 : 1)
    if (m.n > 0 && !captions.has(m.sent)) captions.set(m.sent, [m.kind, m.kind])
    const tip = svg('path', { d: 'M0 0l-6 -2.200v4.400z', transform: `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})` })
    parts.push(svg('g', { class: `arrow ${m.kind}${m.lost && !open ? ' lost' : ''}` }, svg('title', {}, `${m.from} → ${m.to}: ${m.text}`),
      svg('line', { x1, y1, x2, y2 }), !open && (m.lost ? svg('text', { x: x2, y: y2 }, '✕') : tip)))
  }
  for (const [i, [look, text]] of captions) {
    parts.push(svg('text', { class: 'caption ' + look, x: (i + 0.5) * column, y: (0.4 + 0.75 * (i % 2)) * rem }, text))
  }
  sheet = svg('g', {}, ...parts)
  fill(diagram, sheet,
    svg('rect', { class: 'future', x: playhead + 0.5 * rem, width, height }),
    svg('line', { class: 'playhead', x1: playhead, x2: playhead, y1: 1.5 * rem, y2: height }),
    svg('g', { class: 'names' }, svg('rect', { width: 2.2 * rem, height }), ...names.map(name => svg('text', { x: rem, y: y(name) }, shortName(name)))))
  diagram.onpointerdown = event => seek(Math.round(shown + (event.clientX - left - playhead) / column))
}

/** @param {number} position in frames */
export function moveDiagram(position) {
  shown = position
  sheet?.setAttribute('transform', `translate(${playhead - position * column} 0)`)
}
