// Sorting, filtering and selection in the list of content.
(() => {
  'use strict'
  const boxes = () => [...document.querySelectorAll('#pins input[name=cid]')]
  const bar = document.getElementById('chosen')
  let last = null // the checkbox of the last click

  const update = () => {
    const all = boxes()
    const selected = all.filter(box => box.checked).length
    const every = document.getElementById('every')
    if (every) every.checked = selected > 0 && selected === all.length
    if (bar) document.getElementById('selected').textContent = `${selected} selected`
  }

  document.addEventListener('change', event => {
    const { target } = event
    if (target.matches('form.search select')) target.form.requestSubmit()
    if (target.id === 'every') for (const box of boxes()) box.checked = target.checked
    if (target.closest('#pins') || target.id === 'every') update()
  })

  // A click with the shift key selects all rows since the last click.
  document.addEventListener('click', event => {
    const box = event.target
    if (!box.matches('#pins input[name=cid]')) return
    const all = boxes()
    const [from, to] = [all.indexOf(last), all.indexOf(box)].sort((a, b) => a - b)
    if (event.shiftKey && from >= 0) {
      for (const between of all.slice(from, to + 1)) between.checked = box.checked
    }
    last = box
    update()
  })

  // The list does not reload while rows are selected.
  document.addEventListener('htmx:beforeRequest', event => {
    if (event.target.id === 'live' && boxes().some(box => box.checked)) event.preventDefault()
  })
  update()
})()
