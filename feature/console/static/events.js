// Live events from GET /events. After a lost connection, the page continues with the first pinset
// change that it has not seen, from any peer.
(() => {
  'use strict'
  const maxRows = 300
  const timeout = 40000 // a working stream sends something every 15 s
  const rateInterval = 10000
  const maxPause = 10000 // between two attempts
  const changes = { pinned: 'added to the pinset', unpinned: 'removed from the pinset' }

  const table = document.getElementById('events')
  const body = table.tBodies[0]
  const form = document.getElementById('filter')
  const button = document.getElementById('pause')
  const peers = [...form.elements.peer.options].filter(o => o.value)
  const names = new Map(peers.map(o => [o.value, o.textContent]))
  let since = table.dataset.since
  let paused = false
  let waiting = [] // events that arrive while the page is paused
  let counted = 0

  const say = (id, text) => {
    const place = document.getElementById(id)
    if (place.textContent !== text) place.textContent = text
  }

  const isShown = ({ kind, peer, object }) => {
    const chosen = form.elements.peer.value
    return [...form.elements.kind].some(box => box.checked && box.value === kind) &&
      (!object || form.elements.objects.checked) && (!chosen || !peer || peer === chosen)
  }

  const cell = (row, label, ...content) => {
    const td = row.insertCell()
    td.setAttribute('role', 'cell')
    td.dataset.label = label
    td.append(...content)
  }

  // showMarks makes invisible characters visible, by the rules of the server's package marks.
  const invisible = /[\p{Cc}\p{Cf}\u115f\u1160\u3164\uffa0\u2028\u2029\u2800]/u
  const joining = /[^\0-\xff\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}][\u200c\u200d]/u
  const flag = /[\u{1f3f4}\u{e0020}-\u{e007f}][\u{e0020}-\u{e007f}]/u
  const showMarks = text => [...text].map((c, i, all) => {
    const pair = (all[i - 1] ?? '') + c
    if (!invisible.test(c) || joining.test(pair) || flag.test(pair)) return c
    return `[U+${c.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}]`
  }).join('')

  const element = (tag, text, attributes) =>
    Object.assign(document.createElement(tag), { textContent: text, ...attributes })

  const add = event => {
    const row = document.createElement('tr')
    row.setAttribute('role', 'row')
    Object.assign(row.dataset, { kind: event.type, peer: event.peer ?? '', id: event.id ?? '' })
    const prefixes = form.elements.objects.value.split(',')
    if (event.cid && prefixes.some(start => event.name?.startsWith(start))) row.dataset.object = '1'
    if (row.dataset.object && !form.elements.objects.checked) return // or they push others out
    const at = new Date(event.at)
    const time = { dateTime: event.at, title: at.toLocaleString() }
    cell(row, 'Time', element('time', at.toLocaleTimeString(), time))
    cell(row, 'Type', event.type)
    cell(row, 'Change', changes[event.type] ?? event.status ?? '',
      ...(event.error ? [element('small', showMarks(event.error))] : []))
    const pin = element('span', event.cid ? '' : '–')
    if (event.cid && event.name) pin.append(element('bdi', showMarks(event.name)))
    if (event.cid) {
      const href = `/ui/pins/${encodeURIComponent(event.cid)}`
      pin.append(element('a', event.cid, { className: 'id', href }))
    }
    cell(row, 'Pin', pin)
    const peer = event.peer ? names.get(event.peer) ?? (event.name || event.peer) : '–'
    cell(row, 'Peer', showMarks(peer))
    row.hidden = !isShown(row.dataset)
    body.prepend(row)
    document.getElementById('none').hidden = true
    while (body.rows.length > maxRows) body.deleteRow(-1)
  }

  const receive = event => {
    if (event.id) since = event.id
    if (event.type === 'start') return
    counted++
    if (!paused) return add(event)
    waiting.push(event)
    if (waiting.length > maxRows) waiting.shift()
    button.textContent = `Resume (${waiting.length} new)`
  }

  button.addEventListener('click', () => {
    paused = !paused
    button.setAttribute('aria-pressed', paused)
    button.textContent = paused ? 'Resume (0 new)' : 'Pause'
    if (paused) return
    waiting.forEach(add)
    waiting = []
  })
  form.addEventListener('change', () => {
    for (const row of body.rows) row.hidden = !isShown(row.dataset)
  })
  form.addEventListener('submit', event => event.preventDefault())
  setInterval(() => {
    const events = counted === 1 ? '1 event' : `${counted} events`
    if (counted) say('rate', `${events} in the last ${rateInterval / 1000} seconds.`)
    counted = 0
  }, rateInterval)

  // read handles the events of a stream, which are separated by empty lines. It throws when the
  // stream ends, and calls alive for each piece of data.
  const read = async (stream, alive) => {
    const reader = stream.pipeThrough(new TextDecoderStream()).getReader()
    for (let text = ''; ;) {
      const { value, done } = await reader.read()
      if (done) throw new Error('The peer has closed the connection.')
      alive()
      const parts = (text + value).split('\n\n')
      text = parts.pop()
      for (const part of parts) {
        const lines = part.split('\n')
        const data = lines.filter(l => l.startsWith('data:')).map(l => l.slice(5).trim()).join('\n')
        if (!data) continue
        const event = JSON.parse(data)
        if (lines.includes('event: error')) throw new Error(event.message)
        receive(event)
      }
    }
  }

  // follow opens a stream and reads it to its end. It returns why the stream has ended.
  const follow = async opened => {
    const control = new AbortController()
    let timer
    const alive = () => {
      clearTimeout(timer)
      timer = setTimeout(() => control.abort(), timeout)
    }
    alive()
    try {
      const response = await fetch(`/events?since=${encodeURIComponent(since)}`,
        { signal: control.signal, headers: { Accept: 'text/event-stream' } })
      if (response.status === 410) {
        since = ''
        return 'Some events are missing, because the peer no longer has them.'
      }
      if (response.status === 401 || response.status === 403) return 'You no longer have access.'
      if (!response.ok) return `The peer cannot send events (${response.status}).`
      opened()
      await read(response.body, alive)
    } catch (error) {
      if (control.signal.aborted) return 'The connection has timed out.'
      return error instanceof TypeError ? 'The connection was lost.' : error.message
    } finally {
      clearTimeout(timer)
      control.abort()
    }
  }

  const run = async () => {
    for (let pause = 500; ; pause = Math.min(2 * pause, maxPause)) {
      const reason = await follow(() => {
        pause = 250
        say('stream', 'New events appear here as they happen.')
      })
      say('stream', `${reason} Reconnecting ...`)
      await new Promise(resolve => setTimeout(resolve, pause * (1 + Math.random() / 2)))
    }
  }
  form.hidden = false
  run()
})()
