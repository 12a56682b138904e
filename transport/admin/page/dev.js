// The controls of quoll dev. Other servers lack their routes, so the section stays hidden.
import { $, ask, element, request, setText } from './page.js'

/** Shows which servers are running and how long a failover took, and reports whether the controls exist. */
async function showControls() {
  const response = await request('dev/servers')
  if (!response.ok) return response.status >= 500 // a proxy during an outage
  /** @type {boolean[]} */
  const running = await response.json()
  running.forEach((runs, i) => {
    const button = $('switches').children[i] ?? $('switches').appendChild(element('button'))
    if (!(button instanceof HTMLButtonElement)) return
    button.textContent = (runs ? 'Stop' : 'Start') + ' server ' + (i + 1)
    button.className = runs ? '' : 'primary'
    // By the second click of a double click, Stop has become Start.
    button.onclick = event => void (event.detail > 1 || control(i + 1, runs ? 'stop' : 'start'))
  })
  const failover = await request('dev/failover')
  setText($('failover'), await failover.text() || 'Stop the leader to watch a failover.')
  $('controls').hidden = false
  return true
}

/** @param {number} server @param {string} action */
async function control(server, action) {
  try {
    const response = await fetch(`dev/servers/${server}/${action}`, { method: 'POST' })
    $('refusal').textContent = await response.text()
    await showControls()
    ask()
  } catch {
    $('refusal').textContent = 'quoll dev is not responding.'
  }
}

// Servers can also be stopped from the terminal.
async function pollControls() {
  if (document.hidden || await showControls().catch(() => true)) setTimeout(pollControls, 2000)
}
pollControls()
