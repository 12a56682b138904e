const from = /** @type {HTMLInputElement} */ (document.getElementById('from'))
const only = /** @type {HTMLInputElement} */ (document.getElementById('with'))
const rows = /** @type {HTMLTableElement} */ (document.getElementById('logs')).rows

function filter() {
  for (const row of [...rows]) row.hidden = Number(row.dataset.at) < Number(from.value) || !row.textContent.includes(only.value)
}
from.oninput = only.oninput = filter
filter()

// The picture opens at the first operation that cannot be linearized.
addEventListener('load', () => {
  const view = document.querySelector('iframe')?.contentWindow
  if (!view) return
  for (const point of view.document.querySelectorAll('.linearization-invalid')) {
    const box = point.getBoundingClientRect()
    if (box.height) return view.scrollTo(box.left + view.scrollX - view.innerWidth / 2, box.top + view.scrollY - view.innerHeight / 2)
  }
})
