// Uploads files and folders, chosen or dropped, in one request with a progress bar. Forms of the
// class "once" start at once. The part #outcome of the response replaces that of this page; after a
// redirect, the browser opens the new page. On a page without a form for them, dropped files open
// the form of the page Add in a dialog.
(() => {
  'use strict'
  const forms = () => [...document.querySelectorAll('form.upload')]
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

  const showErrorIn = (outcome, text) => {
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
  // topsOf returns the names of the top-level files and folders, the latter with a slash.
  const topsOf = all =>
    [...new Set(all.map(([path, file]) => (file ? path : path + '/').match(/^[^/]*\/?/)[0]))]
  const hasSeveralTops = all => topsOf(all).length > 1

  const getPage = async url => {
    const response = await fetch(url)
    const text = response.status === 200 ? await response.text() : ''
    return new DOMParser().parseFromString(text, 'text/html')
  }

  // findQuestion returns the server's question if names of an upload exist. Without it the upload
  // begins, and the server refuses to replace them. The names go in parts that fit into a URL.
  // The question gets the fields of all parts, which say what the answer may replace.
  const findQuestion = async (form, names) => {
    const who = form.querySelector('[name=who]:checked')?.value
    const mayExist = new URL(form.action).pathname.endsWith('/upload')
    if (!mayExist || ['anybody', 'cid'].includes(who)) return
    const perRequest = 25
    if (who === 'link') names = names.slice(0, perRequest) // they become one file
    let first
    for (let from = 0; from < names.length; from += perRequest) {
      const url = new URL(form.action)
      if (who) url.searchParams.set('who', who)
      for (const name of names.slice(from, from + perRequest)) url.searchParams.append('name', name)
      const question = (await getPage(url).catch(() => null))?.querySelector('.question')
      if (!question) continue
      if (first) {
        first.querySelector('form').append(...question.querySelectorAll('[name=shown]'))
        continue
      }
      const more = from + perRequest < names.length
      if (more) question.querySelector('p').append(' Your answer applies to the whole upload.')
      first = question
    }
    return first
  }

  const prepare = form => {
    const part = name => form.querySelector('.' + name)
    const outcome = form.closest('.adding')?.querySelector('.outcome') ??
      document.getElementById('outcome')
    const showError = text => showErrorIn(outcome, text)
    const inputs = [...form.querySelectorAll('input[type=file]')]
    const submit = form.querySelector('button[type=submit]')
    const bar = form.querySelector('progress')
    const wrap = form.querySelector('input[name=wrap]')
    const dropped = new Map() // by path, as in walk
    let wrapChosen = false // the user has changed the option
    wrap?.addEventListener('change', () => { wrapChosen = true })

    // Only the options of the chosen answer are shown and sent.
    const followAnswer = () => {
      const who = form.querySelector('[name=who]:checked')
      if (!who) return
      submit.textContent = who.dataset.verb
      for (const option of form.querySelectorAll('[data-for]')) {
        option.hidden = !option.dataset.for.split(' ').includes(who.value)
        option.querySelector('input, select').disabled = option.hidden
      }
    }
    form.addEventListener('change', followAnswer)
    addEventListener('pageshow', followAnswer) // the browser may have restored an answer
    followAnswer()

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
        if (all.length && !running) start(all)
        return
      }
      const files = all.length === 1 ? '1 file' : `${all.length} files`
      const tops = topsOf(all)
      const names = tops.slice(0, 3).join(', ')
      const more = tops.length > 3 ? ' ...' : ''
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
      show(...answer.childNodes)
      if (status < 300) clear()
    }

    const show = (...parts) => {
      outcome.replaceChildren(...parts)
      outcome.focus()
      outcome.scrollIntoView({ block: 'nearest' })
    }

    // start asks before it sends files whose names exist, so that they are sent only once.
    const start = async all => {
      running = { abort () {} }
      const question = await findQuestion(form, topsOf(all))
      running = null
      if (!question) return send(all)
      if (form.matches('.once')) clear()
      question.addEventListener('submit', event => {
        event.preventDefault()
        const shown = new FormData(event.target).getAll('shown')
        outcome.replaceChildren()
        if (event.submitter.value !== 'cancel') send(all, event.submitter.value, shown)
      })
      show(question)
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

    const bodyOf = (all, existing, shown = []) => {
      const body = new FormData(form)
      body.delete('file')
      body.set('encoded', '1')
      if (existing) body.set('existing', existing)
      const perField = 4000 // the server limits the size and the number of fields
      for (let from = 0; from < shown.length; from += perField) {
        body.append('shown', shown.slice(from, from + perField).join(' '))
      }
      if ((!wrap || wrap.disabled) && hasSeveralTops(all)) body.set('wrap', '1')
      for (const [path, file] of all) {
        const content = file ?? new Blob([], { type: 'application/x-directory' })
        body.append('file', content, encodeURIComponent(path))
      }
      return body
    }

    const send = (all, existing, shown) => {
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
      request.send(bodyOf(all, existing, shown))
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
      if (all.length && !running) start(all)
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
  forms().forEach(prepare)

  // openDialog shows the form of the page Add above this page. Its IDs get a prefix, because this
  // page may have the same ones.
  const openDialog = async entries => {
    const { href } = document.getElementById('add')
    const adding = (await getPage(href).catch(() => null))?.querySelector('.adding:has(form)')
    if (!adding) return location.assign(href) // that page says what is wrong
    for (const name of ['id', 'for', 'aria-describedby']) {
      for (const one of adding.querySelectorAll(`[${name}]`)) {
        one.setAttribute(name, 'add-' + one.getAttribute(name))
      }
    }
    const dialog = document.createElement('dialog')
    dialog.setAttribute('aria-label', 'Add')
    dialog.innerHTML =
      '<form class="head" method="dialog"><h2>Add</h2><button>Close</button></form>'
    dialog.append(adding)
    const keepWhileRunning = event => running && event.preventDefault()
    dialog.addEventListener('cancel', keepWhileRunning)
    dialog.firstChild.addEventListener('submit', keepWhileRunning)
    dialog.addEventListener('close', () => running ? dialog.showModal() : dialog.remove())
    document.body.append(dialog)
    const form = adding.querySelector('form.upload')
    prepare(form)
    await form.take(entries)
    dialog.showModal()
    form.querySelector('[name=who]:checked').focus()
  }

  // Files dropped outside all forms go to the form for the whole page. Without these handlers, the
  // browser would open the files.
  const formUnder = event => document.querySelector('dialog form.upload') ??
    event.target.closest?.('form.upload') ?? document.querySelector('form.upload.anywhere')
  const highlight = target => {
    for (const one of [...forms(), document.body]) one.classList.toggle('over', one === target)
  }
  const hasFiles = event => event.dataTransfer?.types.includes('Files')
  addEventListener('dragover', event => {
    if (!hasFiles(event)) return
    event.preventDefault()
    highlight(formUnder(event) ?? document.body)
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
    if (running) return
    if (form) form.take(entries)
    else if (entries.length && document.getElementById('add')) openDialog(entries)
  })
  addEventListener('beforeunload', event => {
    if (running) event.preventDefault()
  })
})()
