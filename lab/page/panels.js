// The panels that describe a frame: logs and clients, what just happened, and the invariants.
import { $, fill, html, rich } from './dom.js'
import { t } from './strings.js'
import { clientsAt, serversAt } from './types.js'

/** @import { Film, Server } from './types.js' */

/** The engine's checks, grouped by the name of their description. The first match counts. */
const invariants = Object.entries({
  oneLeader: /^I-(LEAD|UNIQ|PROMISE|EPOCH|PROPEST)/,
  acksDurable: /^I-(ACK|ZXIDREAL)/,
  commitsHeld: /^I-(COMMITQ|DUR|APPLY)/,
  leaderComplete: /^(I-(LC|PI|TRUNC|CEHIST)|T1)$/,
  logsAgree: /^(I-|T\d|REFINE)/,
  clientsConsistent: /^C-/,
  otherCheck: /^(L-|R\d|panic|hang)/,
  ownCheck: /./,
})

/** @param {Server} s */
function describeServer(s) {
  /** @type {(label: string, value: string | number) => HTMLElement} */
  const fact = (label, value) => html('span', '', t(label) + ' ', html('b', '', String(value)))
  const entries = (s.log ?? []).map(e => Object.assign(html('li', `entry ${e.state}${e.unsynced ? ' unsynced' : ''}`, html('b', '', e.zxid), html('span', '', e.text)), { title: `${e.zxid} ${e.text}: ${t(e.state)}${e.unsynced ? t('unsynced') : ''}` }))
  return html('div', 'server ' + s.role,
    html('div', 'facts', html('b', '', s.name), html('span', 'state', t(s.role) + (s.phase && ' · ' + t(s.phase))),
      s.vote && fact('vote', s.vote), fact('acceptedEpoch', s.accepted), fact('currentEpoch', s.current)),
    html('ol', 'log',
      s.snapshot && html('li', 'entry snapshot', html('b', '', '≤ ' + s.snapshot), html('span', '', t('snapshot'))),
      s.earlier > 0 && html('li', '', `+${s.earlier}`), ...entries, !entries.length && !s.snapshot && html('li', '', t('emptyLog'))),
    s.znodes && html('div', 'znodes', t('tree') + ' ', html('code', '', s.znodes.join('  '))))
}

/** @type {(film: Film, frame: number) => void} */
export function drawPanels(film, frame) {
  const servers = serversAt(film, frame)
  fill($('servers'), ...servers.map(describeServer))
  $('no-op').hidden = !servers.some(s => s.log?.some(e => e.text.startsWith('no-op')))
  for (const log of $('servers').querySelectorAll('.log')) log.scrollLeft = log.scrollWidth
  fill($('clients'), ...clientsAt(film, frame).map(c =>
    html('li', '', html('b', '', c.name), html('span', '', ` ${t('is.' + c.state, c.server)} `),
      c.waiting ? html('span', '', '· ' + t('waitsFor', c.waiting.join(', '))) : c.last && html('code', '', c.last))))
  drawEvents(film, frame)
  drawInvariants(film, frame)
}

/** @type {(film: Film, frame: number) => void} */
function drawEvents(film, frame) {
  const events = film.frames[frame].events ?? []
  const lines = events.map(e => t('did.' + e.kind, e.who, ...(e.args ?? [])))
  if (!lines.length) {
    for (const m of film.messages ?? []) if (m.ended === frame) lines.push(t(m.lost ? 'did.lose' : 'did.receive', m.to, m.label, m.from))
  }
  fill($('events'), ...(lines.length ? lines : [t('timePasses')]).slice(0, 40).map(line => html('li', '', ...rich(line))))
  // Appending and applying accompany most steps, so any other rule says more.
  const rules = events.map(e => e.rule).filter(Boolean)
  const rule = rules.findLast(r => r !== 'R1' && r !== 'R16') ?? rules[0]
  fill($('rule'), ...(rule ? [html('b', '', t('rule', rule)), t(rule)] : []))
}

/** @type {(film: Film, frame: number) => void} */
function drawInvariants(film, frame) {
  const broken = (film.violations ?? []).filter(v => v.frame <= frame)
  const groupOf = (/** @type {string} */ check) => invariants.find(([, pattern]) => pattern.test(check))?.[0]
  const items = invariants.map(([name]) => {
    const v = broken.find(({ check }) => groupOf(check) === name)
    if (v) return html('li', 'broken', t(name), html('small', '', `${v.check}: ${v.text}`))
    const stopped = broken.length && !(film.disabled && name === 'clientsConsistent')
    const turnedOff = film.unchecked?.some(check => groupOf(check) === name)
    return !name.endsWith('Check') && html('li', stopped || turnedOff ? 'unchecked' : '', t(name))
  })
  const isBroken = (/** @type {HTMLElement | false} */ item) => !!item && item.className === 'broken'
  fill($('invariants'), ...items.filter(isBroken), ...items.filter(item => !isBroken(item)))
  fill($('checked'), broken.length ? t('violated') : film.trace ? '' : t('checksSoFar', film.frames[frame].checked.toLocaleString('en')))
}
