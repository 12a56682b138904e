const from = /** @type {HTMLInputElement} */ (document.getElementById('from'))
const only = /** @type {HTMLInputElement} */ (document.getElementById('with'))
const rows = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('#logs div'))

function filter() {
  for (const row of [...rows]) row.hidden = Number(row.dataset.at) < Number(from.value) || !row.textContent.includes(only.value)
}
from.oninput = only.oninput = filter
filter()
