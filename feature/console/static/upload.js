// Uploads files and folders, chosen or dropped, in one request with a progress bar. Forms of the
// class "once" start at once. The part #outcome of the response replaces that of this page; after a
// redirect, the browser opens the new page.
(() => {
  'use strict'
  const forms = [...document.querySelectorAll('form.upload')]
  const wholePage = forms.find(form => form.matches('.anywhere'))
  const outcome = document.getElementById('outcome')
  let running = null // the request of the current upload

  const formatSize = n => {
    if (n < 1024) return `${n} B`
    const units = ['KiB', 'MiB', 'GiB', 'TiB']
    let i = -1
    do {
      n /= 1024
      i++
    } while (n >= 1024 && i < units.length - 1)
    return `${n.toFixed(1)} ${units[i]}`
  }

  const showError = text => {
    const notice = document.createElement('p')
    notice.className = 'notice grave'
    notice.setAttribute('role', 'alert')
    notice.textContent = text
    outcome.replaceChildren(notice)
  }

  // walk adds a dropped file, or the files of a dropped folder, to found: a map by path. An empty
  // folder has the value null.
  const walk = async (entry, above, found) => {
    const path = above + entry.name
    if (entry.isFile) {
      found.set(path, await new Promise((resolve, reject) => entry.file(resolve, reject)))
      return
    }
    const reader = entry.createReader()
    let empty = true
    for (;;) {
      const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject))
      if (!some.length) break // browsers return at most 100 entries at a time
      empty = false
      for (const one of some) await walk(one, path + '/', found)
    }
    if (empty) found.set(path, null)
  }

  const sizeOf = all => all.reduce((sum, [, file]) => sum + (file?.size ?? 0), 0)
  const hasSeveralTops = all => new Set(all.map(([path]) => path.split('/')[0])).size > 1

  const prepare = form => {
    const part = name => form.querySelector('.' + name)
    const inputs = [...form.querySelectorAll('input[type=file]')]
    const submit = form.querySelector('button[type=submit]')
    const bar = form.querySelector('progress')
    const wrap = form.querySelector('input[name=wrap]')
    const dropped = new Map() // by path, as in walk
    let wrapChosen = false // the user has changed the option
    wrap?.addEventListener('change', () => { wrapChosen = true })

    // chosen returns all files, sorted by path. The server needs the files of a folder in a row.
    const chosen = () => {
      const all = new Map(dropped)
      for (const input of inputs) {
        for (const file of input.files) all.set(file.webkitRelativePath || file.name, file)
      }
      return [...all].sort(([a], [b]) => a < b ? -1 : 1)
    }

    const clear = () => {
      dropped.clear()
      for (const input of inputs) input.value = ''
      update()
    }

    const update = () => {
      const all = chosen()
      if (wrap && !wrapChosen) wrap.checked = hasSeveralTops(all)
      if (form.matches('.once')) {
        if (all.length && !running) send(all)
        return
      }
      const files = all.length === 1 ? '1 file' : `${all.length} files`
      const names = all.slice(0, 3).map(([path]) => path).join(', ')
      const more = all.length > 3 ? ' ...' : ''
      part('chosen').textContent = all.length
        ? `Selected: ${files}, ${formatSize(sizeOf(all))}: ${names}${more}`
        : ''
      part('clear').hidden = !all.length
    }

    const showOutcome = (page, status) => {
      const answer = page?.getElementById('outcome')
      if (!answer?.textContent.trim()) {
        const error = page?.getElementById('fault') ??
          page?.querySelector('main .notice.grave:not(#stale)')
        showError(error?.textContent.trim() || `This peer refuses the upload (${status}).`)
        return
      }
      outcome.replaceChildren(...answer.childNodes)
      outcome.focus()
      outcome.scrollIntoView({ block: 'nearest' })
      if (status < 300) clear()
    }

    const showProgress = (done, all) => {
      const total = sizeOf(all)
      bar.value = done
      let left = done * total
      const at = all.findIndex(([, file]) => (left -= file?.size ?? 0) < 0)
      const current = at < 0 ? all.length - 1 : at
      const sent = formatSize(Math.round(done * total))
      part('sent').textContent = `${sent} of ${formatSize(total)}, ` +
        `file ${current + 1} of ${all.length}: ${all[current][0]}`
    }

    const bodyOf = all => {
      const body = new FormData(form)
      body.delete('file')
      body.set('encoded', '1')
      if (!wrap && hasSeveralTops(all)) body.set('wrap', '1')
      for (const [path, file] of all) {
        const content = file ?? new Blob([], { type: 'application/x-directory' })
        body.append('file', content, encodeURIComponent(path))
      }
      return body
    }

    const send = all => {
      const request = running = new XMLHttpRequest()
      request.open('POST', form.action)
      request.responseType = 'document'
      request.upload.onprogress = ({ loaded, total }) => showProgress(loaded / total, all)
      request.upload.onload = () => {
        bar.removeAttribute('value')
        part('sent').textContent = 'Upload complete. The cluster is storing it ...'
      }
      request.onload = () => {
        running = null // or the browser would ask before it leaves the page
        const redirected = new URL(request.responseURL).pathname !== new URL(form.action).pathname
        if (request.status < 300 && redirected) {
          location.assign(request.responseURL)
          return
        }
        showOutcome(request.response, request.status)
      }
      request.onerror = () => showError('The connection was lost. The upload may be incomplete: ' +
        'check the content before you try again.')
      request.onabort = () => showError('Cancelled. Incomplete files and folders were not added.')
      request.onloadend = () => {
        running = null
        part('sending').hidden = true
        if (submit) submit.disabled = false
        if (form.matches('.once')) clear()
      }
      bar.value = 0
      part('sent').textContent = 'Uploading ...'
      part('sending').hidden = false
      if (submit) submit.disabled = true
      outcome.replaceChildren()
      request.send(bodyOf(all))
      part('cancel').focus()
    }

    for (const input of inputs) input.addEventListener('change', update)
    part('clear')?.addEventListener('click', () => {
      clear()
      inputs[0].focus()
    })
    part('cancel').addEventListener('click', () => running?.abort())
    form.addEventListener('submit', event => {
      event.preventDefault()
      const all = chosen()
      if (all.length && !running) send(all)
      else if (!running) showError('Choose a file or a folder first.')
    })
    form.take = async entries => {
      try {
        for (const entry of entries) await walk(entry, '', dropped)
      } catch (error) {
        showError(`Cannot read the dropped files: ${error.message}`)
      }
      update()
    }
  }
  forms.forEach(prepare)

  // Files dropped outside all forms go to the form for the whole page. Without these handlers, the
  // browser would open the files.
  const formUnder = event => event.target.closest?.('form.upload') ?? wholePage
  const highlight = form => forms.forEach(one => one.classList.toggle('over', one === form))
  const hasFiles = event => event.dataTransfer?.types.includes('Files')
  addEventListener('dragover', event => {
    if (!hasFiles(event)) return
    event.preventDefault()
    highlight(formUnder(event))
  })
  addEventListener('dragleave', event => {
    if (!event.relatedTarget) highlight(null)
  })
  addEventListener('drop', event => {
    if (!hasFiles(event)) return
    event.preventDefault()
    highlight(null)
    const form = formUnder(event)
    // The items are only available until the first await.
    const entries = [...event.dataTransfer.items].map(i => i.webkitGetAsEntry()).filter(Boolean)
    if (form && !running) form.take(entries)
  })
  addEventListener('beforeunload', event => {
    if (running) event.preventDefault()
  })
})()
