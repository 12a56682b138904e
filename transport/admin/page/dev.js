// The controls of quoll dev. Other servers lack their routes, so the section stays hidden.
import { $, ask, element } from './page.js'

/** Shows which servers are running and how long a failover took, and reports whether the controls exist. */
async function showControls() {
  const response = await fetch('dev/servers', { cache: 'no-store' })
  if (!response.ok) return false
  /** @type {boolean[]} */
  const running = await response.json()
  running.forEach((runs, i) => {
    const button = $('switches').children[i] ?? $('switches').appendChild(element('button'))
    if (!(button instanceof HTMLButtonElement)) return
    button.textContent = (runs ? 'Stop' : 'Start') + ' server ' + (i + 1)
    button.className = runs ? '' : 'primary'
    button.onclick = () => control(i + 1, runs ? 'stop' : 'start')
  })
  const failover = await fetch('dev/failover', { cache: 'no-store' })
  const text = await failover.text() || 'Stop the leader to watch a failover.'
  if ($('failover').textContent !== text) $('failover').textContent = text // screen readers announce every assignment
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
