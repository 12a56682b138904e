// Helpers that build elements. Strings become text nodes, never markup.

/** @typedef {Node | string | false | null | undefined} Child */

/** @param {string} id */
export const $ = id => /** @type {HTMLElement} */ (document.getElementById(id))

/**
 * Replaces the children of an element. If that removes the focused control, the one with the same
 * data-key gets the focus.
 * @template {Element} E
 * @param {E} element
 * @param {...Child} children
 */
export function fill(element, ...children) {
  const key = element.contains(document.activeElement) && document.activeElement?.getAttribute('data-key')
  element.replaceChildren(...children.filter(child => !!child).map(child => /** @type {Node | string} */ (child)))
  const next = key && [...element.querySelectorAll('[data-key]')].find(e => e.getAttribute('data-key') === key)
  if (next) /** @type {HTMLElement} */ (next).focus({ preventScroll: true })
  return element
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {string} className
 * @param {...Child} children
 */
export function html(tag, className, ...children) {
  const element = document.createElement(tag)
  if (className) element.className = className
  return fill(element, ...children)
}

/** @type {(tag: string, attributes: Record<string, string | number>, ...children: Child[]) => SVGElement} */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value))
  return fill(element, ...children)
}

/**
 * A button that acts once on a double click, whose second click would hit what has replaced it.
 * @type {(key: string, className: string, act: () => unknown, ...children: Child[]) => HTMLButtonElement}
 */
export function button(key, className, act, ...children) {
  const onclick = (/** @type {MouseEvent} */ event) => void (event.detail > 1 || act())
  const element = Object.assign(html('button', className, ...children), { type: 'button', onclick })
  element.dataset.key = key
  return element
}

/**
 * Sets text as code. A line never breaks inside a flag, where a browser would break after the dashes.
 * @param {string} text
 */
const code = text => html('code', '', ...text.split(/(--[a-z-]+)/).map((part, i) => (i % 2 ? html('span', 'flag', part) : part)))

/**
 * Splits text into nodes, with `code` and **emphasis**.
 * @param {string} text
 */
export const rich = text =>
  text.split(/(`[^`]+`|\*\*[^*]+\*\*)/).map((part, i) => {
    if (i % 2 === 0) return part
    return part[0] === '`' ? code(part.slice(1, -1)) : html('b', '', part.slice(2, -2))
  })
