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
 * @param {string} lookahead the last line that the page adds to a run, and replaces when it continues
 */
export function showText(source, statements, lookahead) {
  const text = source.replace(/\r\n?/g, '\n')
  if (text !== played && text !== box.value) {
    const lines = box.value.trimEnd().split('\n')
    if (lines.at(-1) === lookahead) lines.pop()
    const continues = text.startsWith(lines.join('\n') + '\n')
    if (written && !continues) aside.push(box.value)
    box.value = text
    written = (written && continues) || text.trim() !== statements.join('\n')
  }
  played = text
  safe.add(text)
  drawNotes()
}

/**
 * Returns the lines of a text that hold its first statements, with their comments. The comments above
 * a later statement belong to that one. A text that spells the statements otherwise, as a lesson does,
 * yields only the statements.
 * @param {string} text
 * @param {string[]} statements
 */
export function commented(text, statements) {
  const lines = text.trimEnd().split(/\r?\n/).filter(line => !/^ {2}\s*[^\s#]/.test(line)) // without outcomes
  let [found, end] = [0, 0]
  for (const [i, line] of lines.entries()) {
    const code = line.replace(/(^|\s)#.*/, '').trim().replace(/\s+/g, ' ')
    if (!code) continue
    if (found === statements.length) return lines.slice(0, end)
    if (code !== statements[found++]) return statements
    end = i + 1
  }
  return found === statements.length ? lines : statements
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
