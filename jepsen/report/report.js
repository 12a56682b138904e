/** Shows only the log lines from a second on that contain a text. A violation's link sets that second. */
function filterLogs() {
  const from = /** @type {HTMLInputElement} */ (document.getElementById('from'))
  const only = /** @type {HTMLInputElement} */ (document.getElementById('with'))
  const rows = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('#logs div'))
  const filter = () => {
    for (const row of [...rows]) row.hidden = Number(row.dataset.at) < Number(from.value) || !row.textContent.includes(only.value)
  }
  from.oninput = only.oninput = filter
  const links = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-logs-from]'))
  for (const link of [...links]) {
    link.onclick = () => {
      from.value = link.dataset.logsFrom ?? ''
      only.value = ''
      filter()
      document.getElementById('logs')?.scrollTo(0, 0)
    }
  }
  filter()
}

/** Shows only the messages that one node sent or received. */
function filterMessages() {
  const node = /** @type {HTMLSelectElement} */ (document.getElementById('node'))
  const rows = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('#messages [data-to]'))
  const filter = () => {
    for (const row of [...rows]) row.hidden = !['', row.dataset.from, row.dataset.to].includes(node.value)
  }
  node.oninput = filter
  filter()
}

if (document.getElementById('logs')) filterLogs()
if (document.getElementById('messages')) filterMessages()
