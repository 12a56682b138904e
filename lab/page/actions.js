// What the user can do to the selected server, client or message. Each action is a few statements
// of the scenario language.
import { $, button, fill, html } from './dom.js'
import { t } from './strings.js'
import { clientsAt, serversAt } from './types.js'

/** @import { Client, Film, Message, Selection, Server } from './types.js' */
/** @typedef {[label: string, ...statements: string[]] | false} Action */

/** @type {(s: Server, servers: Server[], clients: Client[], played: string[]) => Action[]} */
function serverActions(s, servers, clients, played) {
  const hasImage = played.findLast(line => /^(image|rollback) /.test(line)) === `image ${s.name}`
  const up = s.role !== 'down'
  let n = clients.length + 1
  while (clients.some(c => c.name === 'c' + n)) n++
  return [
    up ? [t('crash'), `crash ${s.name}`] : [t('restart'), `start ${s.name}`],
    up && [t('powerOff'), `crash ${s.name} power`],
    up && [t('pause1s'), `pause ${s.name} 1s`],
    s.held ? [t('releaseFsync'), `unhang ${s.name}`] : [t('holdFsync'), `hang ${s.name}`],
    !up && hasImage ? [t('rollBack'), `rollback ${s.name}`] : [t('takeImage'), `image ${s.name}`],
    [t('isolate'), `isolate ${s.name}`],
    ...servers.filter(o => o !== s && servers.length > 3).map(o => /** @type {Action} */ ([t('splitWith', o.name), `partition ${s.name} ${o.name}`])),
    up && clients.length < 6 && [t('addClient'), `client c${n} at ${s.name} &`],
  ]
}

/** @type {(c: Client, servers: Server[], film: Film) => Action[]} */
function clientActions(c, servers, film) {
  if (c.name.includes(' ') || c.state === 'ended') return [] // a plan's client acts on its own
  const own = (/** @type {string} */ text) => `${c.name} ${text} &`
  const exists = servers.some(s => s.znodes?.some(znode => /^\/x(=|$)/.test(znode)))
  const value = 1 + film.script.filter(line => / (set|create) \/x /.test(line)).length
  const connected = c.state === 'connected'
  return [
    connected && [t('write'), own(`${exists ? 'set' : 'create'} /x ${value}`)],
    connected && [t('read'), own('get /x')],
    connected && [t('syncRead'), own('sync'), own('get /x')],
    connected && [t('watch'), own('exists /x watch')],
    connected && (c.lock || c.queued ? [t(c.lock ? 'unlock' : 'giveUp'), own('unlock')] : [t('lock'), own('lock /lock')]),
    c.state === 'away' ? [t('comeBack'), own('back')] : [t('goAway'), `${c.name} away`],
    ...servers.filter(s => s.name !== c.server).map(s => /** @type {Action} */ (['→ ' + s.name, own('to ' + s.name)])),
  ]
}

/** @type {(m: Message) => Action[]} */
function messageActions(m) {
  const which = `${m.from} ${m.to} ${m.kind} n=${m.n}`
  if (m.n === 0) return []
  return [[t('delay', '10 ms'), `delay ${which} 10ms`], [t('delay', '1 s'), `delay ${which} 1s`], [t(m.kind === 'Vote' ? 'drop' : 'dropLink'), `drop ${which}`]]
}

/**
 * @param {Film} film
 * @param {number} frame
 * @param {Selection} selected
 * @param {(statements: string[]) => void} act
 */
export function drawActions(film, frame, selected, act) {
  const servers = serversAt(film, frame)
  const clients = clientsAt(film, frame)
  const server = servers.find(s => s.name === selected)
  const client = clients.find(c => c.name === selected)
  /** @type {Action} */
  const heal = !!film.frames[frame].blocked && [t('heal'), 'heal']
  /** @type {[HTMLElement, Action[]]} */
  let [heading, actions] = [html('p', '', t('selectHint')), [[t('wait1s'), 'run 1s'], heal]]
  if (server) {
    heading = html('p', '', html('strong', '', t('server', server.name)), server.voters && t('voters', server.voters))
    actions = [...serverActions(server, servers, clients, film.script.slice(0, film.frames[frame].done)), heal]
  } else if (client) {
    heading = html('p', '', html('strong', '', client.name), t('is.' + client.state, client.server), client.lock && ' · ' + t('holds', client.lock))
    actions = clientActions(client, servers, film)
  } else if (selected && typeof selected !== 'string') {
    heading = html('p', '', html('strong', '', `${selected.from} → ${selected.to}`), html('code', '', selected.text), ' ' + t('about.' + selected.kind))
    actions = messageActions(selected)
  }
  const { fixed } = film.frames[frame]
  const buttons = actions.filter(action => !!action).map(([label, ...statements]) =>
    Object.assign(button(label, '', () => act(statements), label), { title: fixed ? t('fixed') : statements.join('\n'), disabled: fixed }))
  // Replacing a button between the press and the release would swallow the click.
  const panel = $('actions')
  const next = html('div', '', heading, ...buttons)
  if (!panel.isEqualNode(Object.assign(next, { id: panel.id }))) fill(panel, ...next.children)
}
