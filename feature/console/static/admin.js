// "Check the disks" checks one peer after the other. The response is a stream of JSON lines with
// the progress.
(() => {
  'use strict'
  const place = document.getElementById('verify')
  const button = place.querySelector('button')
  const rows = [...document.querySelectorAll('#checks li')]

  const check = async row => {
    const text = row.querySelector('span')
    const bar = row.querySelector('progress')
    row.hidden = false
    text.textContent = 'checking'
    const peer = encodeURIComponent(row.dataset.peer)
    const response = await fetch(`/ipfs/verify?peer=${peer}`, { method: 'POST' })
    if (!response.ok) throw new Error((await response.json()).message)
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
    let last = { damaged: 0 }
    for (let rest = ''; ;) {
      const { value, done } = await reader.read()
      if (done) break
      const lines = (rest + value).split('\n')
      rest = lines.pop()
      if (!lines.length) continue
      last = JSON.parse(lines.at(-1))
      bar.value = last.total ? last.checked / last.total : 1
    }
    bar.hidden = true
    text.textContent = last.damaged
      ? `${last.damaged} damaged; fetching copies from other peers`
      : 'no damaged blocks on the disk'
  }

  place.hidden = false
  button.addEventListener('click', async () => {
    button.disabled = true
    for (const row of rows) {
      try {
        await check(row)
      } catch (error) {
        row.querySelector('span').textContent = `check failed: ${error.message}`
      }
    }
    button.disabled = false
  })

  // A garbage collection may take minutes. Its button shows that it is running.
  for (const busy of document.querySelectorAll('button[data-busy]')) {
    busy.form.addEventListener('submit', () => {
      busy.textContent = busy.dataset.busy
      busy.disabled = true
    })
  }
})()
