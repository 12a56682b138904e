// The read-only znode browser. The URL's fragment is the path. Credentials stay in this page's
// memory, and everything from a znode is inserted as text.
import { $, bytes, element, list, visible, whole } from './page.js'

/**
 * The response to POST /znode; see package browser.
 * @typedef {{text: string, binary: boolean, size: number, shown: number}} Content
 * @typedef {{name: string, kind: string, holds: boolean, owner: string, data: Content}} Contender
 * @typedef {{stat: [string, string][], acl: string[] | null, owner: string, readable: boolean, data: Content, children: string[],
 *   matches: number, offset: number, queue: Contender[], contenders: number, mixed: boolean}} Znode
 */

/** @param {string} id */
const input = id => /** @type {HTMLInputElement} */ ($(id))
/** @type {string[]} the last name of each earlier page */
let cursors = []
/** @type {Record<string, string>} */
let credentials = {}
let request = new AbortController()

function currentPath() {
  try {
    return decodeURIComponent(location.hash.slice(1)) || '/'
  } catch {
    return location.hash.slice(1) // typed by hand, with a literal percent sign
  }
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

/** @param {Contender} c @param {string} path */
function queueItem(c, path) {
  const item = element('li')
  const state = c.kind === 'lease' ? 'lease' : !c.holds ? 'waiting' : c.kind === 'election' ? 'leader' : 'holder'
  const facts = [c.kind, c.owner && 'session ' + c.owner, c.data.binary ? 'binary data' : visible(c.data.text)]
  item.append(element('span', c.holds ? 'state holds' : 'state', state), childLink(path, c.name), element('small', '', facts.filter(Boolean).join(' · ')))
  return item
}

/** @param {Znode} z @param {string} path */
function showZnode(z, path) {
  const { text, binary, size, shown } = z.data
  const denied = 'no read permission'
  $('size').textContent = !z.readable ? denied : !size ? 'empty'
    : [bytes(size), binary && 'binary', shown < size && `first ${bytes(shown)} shown`].filter(Boolean).join(', ')
  $('data').textContent = text.replace(/[^\n\t]+/g, visible)
  $('data').className = binary ? 'binary' : ''
  $('data').hidden = !size
  list($('stat'), [['ephemeralOwner', z.owner ? 'session ' + z.owner : 'none'], ...z.stat])
  $('acl').replaceChildren(...(z.acl ?? []).map(entry => element('li', '', visible(entry))))

  const end = z.offset + z.children.length
  $('range').textContent = !z.readable ? denied : !z.children.length ? 'none'
    : `${whole.format(z.offset + 1)}–${whole.format(end)} of ${whole.format(z.matches)}`
  $('children').replaceChildren(...z.children.map(name => {
    const item = element('li')
    item.append(childLink(path, name))
    return item
  }))
  $('prefix').hidden = !z.matches && !input('prefix').value
  input('previous').disabled = !cursors.length
  input('next').disabled = end >= z.matches
  $('pager').hidden = input('previous').disabled && input('next').disabled
  const earlier = cursors
  $('next').onclick = () => browse([...earlier, z.children[z.children.length - 1]])
  $('previous').onclick = () => browse(earlier.slice(0, -1))

  $('lock').hidden = !z.contenders
  $('mixed').hidden = !z.mixed
  $('contenders').textContent = (z.queue.length < z.contenders ? `first ${z.queue.length} of ` : '') + whole.format(z.contenders)
  $('queue').replaceChildren(...z.queue.map(c => queueItem(c, path)))
}

/** Loads the current path. @param {string[]} from the cursors that lead to the page of children */
async function browse(from) {
  request.abort()
  request = new AbortController()
  const { signal } = request
  const path = currentPath()
  let problem = ''
  try {
    const body = new URLSearchParams({ path, prefix: input('prefix').value, after: from.at(-1) ?? '' })
    const response = await fetch('znode', { method: 'POST', body, headers: credentials, signal })
    if (response.status === 501) return // the browser is disabled
    if (response.ok) {
      const z = await response.json()
      cursors = from
      showZnode(z, path)
    } else {
      problem = await response.text()
    }
  } catch {
    if (signal.aborted) return
    problem = 'This server is not responding.'
  }
  const names = path.split('/').filter(Boolean)
  $('crumbs').replaceChildren(link('root', '/'), ...names.flatMap((name, i) => [' / ', link(name, '/' + names.slice(0, i + 1).join('/'))]))
  $('problem').textContent = problem
  $('znode').hidden = problem !== ''
  $('browser').hidden = false
}

function navigate() {
  input('path').value = currentPath()
  input('prefix').value = ''
  browse([])
}

$('go').onsubmit = event => {
  event.preventDefault()
  const path = input('path').value.replace(/\/+$/, '') || '/'
  if (path === currentPath()) browse(cursors)
  else location.hash = fragment(path)
}

$('login').onsubmit = event => {
  event.preventDefault()
  const user = credentials.Authorization ? '' : input('user').value
  const utf8 = new TextEncoder().encode(user + ':' + input('password').value)
  credentials = user ? { Authorization: 'Basic ' + btoa(String.fromCharCode(...utf8)) } : {}
  input('password').value = ''
  $('user').hidden = $('password').hidden = user !== ''
  $('sign').textContent = user ? 'Sign out ' + user : 'Sign in'
  browse([])
}

$('prefix').oninput = () => browse([])
addEventListener('hashchange', navigate)
navigate()
