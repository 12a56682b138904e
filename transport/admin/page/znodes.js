// The read-only znode browser. The URL's fragment is the path. Credentials stay in this page's
// memory, and everything from a znode is inserted as text.
import { $, bytes, element, every, list, request, setText, since, update, viewer, visible, whole } from './page.js'

/**
 * The response to POST /znode; see package browser.
 * @typedef {{text: string, binary: boolean, size: number, shown: number}} Content
 * @typedef {{name: string, path: string, kind: string, holds: boolean, owner: string, data: Content}} Contender
 * @typedef {{stat: [string, string][], acl: string[] | null, owner: string, readable: boolean, data: Content,
 *   children: string[], matches: number, offset: number, queue: Contender[], contenders: number, mixed: boolean,
 *   notices?: string[]}} Znode
 */
/**
 * Where the reader is among the children of a znode.
 * @typedef {object} Place
 * @property {string} path
 * @property {string} prefix
 * @property {string[]} cursors the last name of each earlier page
 * @property {number} scroll of the list
 */

/** @param {string} id */
const input = id => /** @type {HTMLInputElement} */ ($(id))
/** @type {Map<string, Place>} by path */
const places = new Map()
let place = placeAt(currentPath())
let loading = new AbortController()
let reload = 0 // a timer
let readAt = 0 // when the znode in the panel was read; 0 if the panel is empty
/** @type {(() => void) | undefined} positions the reader once the next response is shown */
let arrive

function currentPath() {
  try {
    return decodeURIComponent(location.hash.slice(1)) || '/'
  } catch {
    return location.hash.slice(1) // typed by hand, with a literal percent sign
  }
}

/** @param {string} path @returns {Place} */
function placeAt(path) {
  return places.get(path) ?? { path, prefix: '', cursors: [], scroll: 0 }
}

/** @param {string} path */
const fragment = path => '#' + path.split('/').map(encodeURIComponent).join('/')

/** @param {string} name @param {string} path */
function link(name, path) {
  const a = element('a', '', visible(name))
  a.href = fragment(path)
  return a
}

/** @param {string} path @param {string} name */
const childLink = (path, name) => link(name, path.replace(/\/$/, '') + '/' + name)

/** @param {Contender} c */
function queueItem(c) {
  const item = element('li')
  const state = !c.holds ? 'waiting' : c.kind === 'election' ? 'leader' : 'holder'
  const facts = [c.kind, c.owner && 'session ' + c.owner, visible(c.data.text)]
  item.append(element('span', c.holds ? 'state holds' : 'state', state), link(c.name, c.path), element('small', '', facts.filter(Boolean).join(' · ')))
  return item
}

/** @param {Znode} z */
function showZnode(z) {
  const { path, cursors } = place
  const { text, binary, size, shown } = z.data
  const denied = 'no read permission'
  setText($('notice'), z.notices?.join(' ') ?? '')
  setText($('size'), !z.readable ? denied : !size ? 'empty'
    : [bytes(size), binary && 'binary', shown < size && `first ${bytes(shown)} shown`].filter(Boolean).join(', '))
  setText($('data'), text.replace(/[^\n\t]+/g, visible))
  $('data').className = binary ? 'binary' : ''
  $('data').hidden = !size
  list($('stat'), [['ephemeralOwner', z.owner ? 'session ' + z.owner : 'none'], ...z.stat])
  update($('acl'), (z.acl ?? []).map(entry => element('li', '', visible(entry))))

  const end = z.offset + z.children.length
  setText($('range'), !z.readable ? denied : !z.children.length ? (place.prefix ? 'none match the filter' : 'none')
    : `${whole.format(z.offset + 1)}–${whole.format(end)} of ${whole.format(z.matches)}`)
  update($('children'), z.children.map(name => {
    const item = element('li')
    item.append(childLink(path, name))
    return item
  }))
  $('prefix').hidden = !z.matches && !place.prefix && document.activeElement !== $('prefix')
  input('previous').disabled = !cursors.length
  input('next').disabled = end >= z.matches
  $('pager').hidden = input('previous').disabled && input('next').disabled
  // Until the next page is shown, another click must not skip it.
  $('next').onclick = () => arrive || turnTo([...cursors, z.children[z.children.length - 1]])
  $('previous').onclick = () => arrive || turnTo(cursors.slice(0, -1))

  $('lock').hidden = !z.contenders
  $('mixed').hidden = !z.mixed
  setText($('contenders'), (z.queue.length < z.contenders ? `first ${z.queue.length} of ` : '') + whole.format(z.contenders))
  update($('queue'), z.queue.map(queueItem))
  $('znode').hidden = false
  readAt = Date.now()
  arrive?.()
  arrive = undefined
}

/** Removes the znode from the page. The panel keeps its height, so that the page does not jump. */
function clearZnode() {
  $('browser').style.minHeight = $('browser').offsetHeight + 'px'
  for (const id of ['problem', 'notice', 'data', 'stat', 'acl', 'children', 'queue']) $(id).replaceChildren()
  $('znode').hidden = true
  readAt = 0
}

/**
 * Reads the znode. A problem is final if it is the server's verdict on the request, and not an outage.
 * @param {AbortSignal} signal
 * @returns {Promise<{znode?: Znode, problem?: string, final?: boolean, disabled?: boolean}>}
 */
async function readZnode(signal) {
  const body = new URLSearchParams({ path: place.path, prefix: place.prefix, after: place.cursors.at(-1) ?? '' })
  try {
    const response = await request('znode', { method: 'POST', body, headers: viewer.headers, signal })
    if (response.ok) return { znode: await response.json() }
    const ours = response.headers.get('Content-Type')?.startsWith('text/plain') // a proxy sends a whole page
    const problem = (ours && await response.text()) || `The request failed with HTTP status ${response.status}.`
    return { problem, final: response.status < 500, disabled: response.status === 501 }
  } catch {
    return { problem: 'This server is not responding.' }
  }
}

/** Shows the current place, and keeps it up to date. */
async function browse() {
  clearTimeout(reload)
  loading.abort()
  loading = new AbortController()
  const { signal } = loading
  const began = Date.now()
  const { znode, problem = '', final, disabled } = await readZnode(signal)
  if (signal.aborted) return
  $('browser').hidden = disabled === true
  if (disabled) return
  // Deletions have emptied this page.
  if (znode?.readable && !znode.children.length && place.cursors.length) return turnTo(znode.matches ? place.cursors.slice(0, -1) : [])
  if (znode) showZnode(znode)
  else if (final && readAt) clearZnode()
  $('znode').classList.toggle('stale', !znode)
  setText($('problem'), !znode && readAt ? `${problem.trim()} ${since(readAt)}` : problem)
  $('browser').style.minHeight = ''
  // Listing millions of children takes CPU time from clients, so a slow response delays the next.
  const pause = znode ? Math.max(every, 5 * (Date.now() - began)) : every
  if (!document.hidden) reload = setTimeout(browse, pause)
}

/** Shows a page of children from its top. @param {string[]} cursors */
function turnTo(cursors) {
  const pressed = document.activeElement
  place.cursors = cursors
  arrive = () => {
    $('children').scrollTop = 0
    if (pressed?.matches('#pager :disabled')) $(pressed.id === 'next' ? 'previous' : 'next').focus()
  }
  browse()
}

/** Opens the path in the URL, where the reader left it. */
function navigate() {
  const left = fragment(place.path) + '/'
  const focused = $('znode').contains(document.activeElement)
  if (readAt) places.set(place.path, { ...place, scroll: $('children').scrollTop })
  place = placeAt(currentPath())
  input('path').value = place.path
  input('prefix').value = place.prefix
  const names = place.path.split('/').filter(Boolean)
  const crumbs = [link('root', '/'), ...names.map((name, i) => link(name, '/' + names.slice(0, i + 1).join('/')))]
  $('crumbs').replaceChildren(...crumbs.flatMap((crumb, i) => i ? [' / ', crumb] : [crumb]))
  clearZnode()
  if (focused) crumbs.at(-1)?.focus({ preventScroll: true })
  arrive = () => {
    $('children').scrollTop = place.scroll
    const child = [...$('znode').querySelectorAll('a')].find(a => left.startsWith(a.getAttribute('href') + '/'))
    if (!(document.activeElement instanceof HTMLInputElement)) child?.focus()
  }
  browse()
}

$('go').onsubmit = event => {
  event.preventDefault()
  const path = input('path').value.replace(/\/+$/, '') || '/'
  if (path === currentPath()) browse()
  else location.hash = fragment(path)
}

// By the second click of a double click, the button does the opposite.
$('sign').onclick = event => { if (event.detail > 1) event.preventDefault() }

$('login').onsubmit = event => {
  event.preventDefault()
  const user = viewer.headers.Authorization ? '' : input('user').value
  const utf8 = new TextEncoder().encode(user + ':' + input('password').value)
  viewer.headers = user ? { Authorization: 'Basic ' + btoa(String.fromCharCode(...utf8)) } : {}
  input('password').value = ''
  $('user').hidden = $('password').hidden = user !== ''
  $('sign').textContent = user ? 'Sign out ' + user : 'Sign in'
  clearZnode()
  browse()
}

$('prefix').oninput = () => {
  place.prefix = input('prefix').value
  turnTo([])
}
addEventListener('hashchange', navigate)
document.addEventListener('visibilitychange', () => { if (!document.hidden) browse() })
navigate()
