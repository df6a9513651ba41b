// Charts of the last hour. The table below each chart has the same values and is its legend: a line
// looks like the sample beside the name of its peer.
(() => {
  'use strict'
  const interval = 10000
  const minRange = 300 // seconds
  const fewValues = 30 // a line with fewer values has a dot for each
  const charts = new Map()

  // Live updates of the page keep the charts.
  Idiomorph.defaults.callbacks.beforeNodeMorphed = old => !old.classList?.contains('chart')

  const clock = seconds => new Date(seconds * 1000)
    .toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })

  const css = name => getComputedStyle(document.documentElement).getPropertyValue(name).trim()

  const sizeOf = place => ({ width: place.clientWidth, height: place.clientHeight })

  const styleOf = sample => {
    const { stroke, strokeDasharray } = getComputedStyle(sample)
    const dash = strokeDasharray === 'none' ? [] : strokeDasharray.split(',').map(parseFloat)
    return { stroke, width: 1.5, dash }
  }

  const hasDots = (chart, i) => chart.data[i].filter(v => v !== null).length < fewValues

  const create = (place, figure, data, samples) => {
    const line = { stroke: css('--line'), width: 1 }
    const axis = { stroke: css('--soft'), grid: line, ticks: line }
    const narrow = place.clientWidth < 240
    return new uPlot({
      ...sizeOf(place),
      legend: { show: false },
      cursor: { show: false },
      scales: {
        x: { range: (_, first, last) => [Math.min(first, last - minRange), last] },
        y: { range: (_, min, max) => [Math.min(0, min), max > 0 ? max * 1.1 : 1] }
      },
      axes: [
        {
          ...axis,
          show: !narrow,
          incrs: [60, 300, 600, 900, 1200],
          values: (_, times) => times.map(clock)
        },
        { ...axis, size: narrow ? 48 : 58 }
      ],
      series: [{}, ...figure.lines.map(({ label }, i) => ({
        label, spanGaps: true, points: { show: hasDots, size: 4 }, ...styleOf(samples[i])
      }))]
    }, data, place)
  }

  const draw = hour => {
    for (const figure of hour.figures) {
      const place = document.querySelector(`[data-figure="${figure.name}"]`)
      const scaled = ({ values }) => values.map(v => v === null ? null : v / figure.scale)
      const data = [hour.times, ...figure.lines.map(scaled)]
      const chart = charts.get(figure.name)
      if (chart && chart.series.length === data.length) {
        chart.setData(data)
        continue
      }
      chart?.destroy()
      charts.delete(figure.name)
      const samples = place.closest('figure').querySelectorAll('.swatch line')
      if (samples.length !== figure.lines.length) continue // the table is not up to date yet
      charts.set(figure.name, create(place, figure, data, samples))
    }
  }

  const load = async () => {
    if (document.hidden) return
    try {
      const response = await fetch('/ui/health/hour')
      if (response.ok) draw(await response.json())
    } catch {
      // console.js shows that the peer does not answer.
    }
  }
  load()
  setInterval(load, interval)
  document.addEventListener('visibilitychange', load)
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
    charts.forEach(chart => chart.destroy())
    charts.clear()
    load()
  })
  addEventListener('resize', () => {
    charts.forEach(chart => chart.setSize(sizeOf(chart.root.parentElement)))
  })
})()
