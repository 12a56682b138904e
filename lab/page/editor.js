// The box with the text of a free run. It outlives every redraw, and what the user wrote is set
// aside, not dropped, when another run takes its place.
import { button, fill, html } from './dom.js'
import { t } from './strings.js'

export const box = Object.assign(html('textarea', ''), { id: 'script', spellcheck: false })
export const notes = Object.assign(html('div', ''), { id: 'notes', role: 'status' })

/** The text of the run that is shown, as the box spells its line ends. */
let played = ''
/** Whether the box holds the user's own work, rather than statements that the page generated. */
let written = false
/** @type {string[]} the user's texts that other runs have replaced, the latest last */
const aside = []
/** The texts that survive the page, in a file or in the browser's history. */
const safe = new Set([''])

/**
 * Shows the text of a run. Edits stay if the run is the same.
 * @param {string} source
 * @param {string[]} statements those of its lines that were played
 */
export function showText(source, statements) {
  const text = source.replace(/\r\n?/g, '\n')
  if (text !== played && text !== box.value) {
    if (written) aside.push(box.value)
    box.value = text
    written = text.trim() !== statements.join('\n')
  }
  played = text
  safe.add(text)
  drawNotes()
}

/** Returns the text in the box, for a file. */
export function textToSave() {
  safe.add(box.value)
  return box.value.replace(/\n?$/, '\n')
}

function restore() {
  if (written) aside.unshift(box.value)
  box.value = aside.pop() ?? ''
  written = true
  drawNotes()
}

function drawNotes() {
  fill(notes,
    box.value !== played && html('p', 'note', t('notRun')),
    aside.length > 0 && html('p', 'note', t('setAside') + ' ', button('restore', '', restore, t('restore'))))
}

box.oninput = () => {
  written = true
  drawNotes()
}
addEventListener('beforeunload', event => {
  if ([box.value, ...aside].some(text => !safe.has(text))) event.preventDefault()
})
