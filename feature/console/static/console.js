// Elements of the class "live" reload themselves at every tick, while the page is visible. If that
// fails, a notice says how old the page is.
(() => {
  'use strict'
  const interval = 2000
  const notice = document.getElementById('stale')
  let updated = new Date()

  const tick = () => {
    if (!document.hidden) htmx.trigger(document.body, 'tick')
  }
  setInterval(tick, interval)
  // A reload does not fold the list of a mirror's holes.
  Idiomorph.defaults.callbacks.beforeAttributeUpdated =
    (name, element) => name !== 'open' || !element.matches('.holes')

  // The server shows times in the time zone of this browser.
  const zone = -new Date().getTimezoneOffset()
  document.cookie = `zone=${zone}; path=/ui; SameSite=Strict; max-age=31536000`
  document.addEventListener('visibilitychange', tick)

  document.body.addEventListener('htmx:afterRequest', event => {
    if (!event.detail.elt.matches('.live')) return
    const { successful, xhr } = event.detail
    if (successful) updated = new Date()
    const error = xhr.status
      ? `This peer refuses to update the page (${xhr.status}).`
      : 'This peer does not answer.'
    notice.hidden = successful
    notice.textContent = successful ? '' : `${error} Last update: ${updated.toLocaleTimeString()}.`
  })
})()

// A copy button copies the text before it. Without TLS, browsers allow access to the clipboard only
// on localhost. Elsewhere the button selects the text and runs the copy command.
document.addEventListener('click', async event => {
  'use strict'
  const button = event.target.closest('button.copy')
  if (!button) return
  const source = button.previousElementSibling
  let copied = false
  if (navigator.clipboard) {
    copied = await navigator.clipboard.writeText(source.textContent).then(() => true, () => false)
  }
  if (!copied) {
    getSelection().selectAllChildren(source)
    copied = document.execCommand('copy')
  }
  const label = button.firstChild
  const before = button.dataset.label ??= label.data
  label.data = copied ? 'Copied' : 'Selected'
  setTimeout(() => { label.data = before }, 2000)
})

// A click on a menu selects its text field. A click elsewhere or the escape key closes the menu.
document.addEventListener('click', ({ target }) => {
  for (const menu of document.querySelectorAll('.menu[open]')) menu.open = menu.contains(target)
})
// The event "toggle" would not do: it can follow the first keys, and the next one replaces them.
const selectText = menu => menu.querySelector('input[type=text]')?.select()
document.querySelectorAll('.menu[open]').forEach(selectText)
new MutationObserver(changes => {
  for (const { target, oldValue } of changes) {
    if (oldValue === null && target.matches('.menu[open]')) selectText(target)
  }
}).observe(document, { subtree: true, attributeFilter: ['open'], attributeOldValue: true })
document.addEventListener('keydown', ({ key, target }) => {
  const menu = target.closest('.menu[open]')
  if (key !== 'Escape' || !menu) return
  menu.open = false
  menu.querySelector('summary').focus()
})
