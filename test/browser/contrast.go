package browser

// leastContrast returns the lowest contrast between text and background, as defined by WCAG.
const leastContrast = `(() => {
	const rgb = c => c.match(/[\d.]+/g).map(Number)
	const linear = v => (v /= 255) <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4
	const light = c => {
		const [r, g, b] = rgb(c).map(linear)
		return .2126 * r + .7152 * g + .0722 * b
	}
	const behind = e => {
		for (; e; e = e.parentElement) {
			const c = getComputedStyle(e).backgroundColor
			if ((rgb(c)[3] ?? 1) > 0) return c
		}
		return 'rgb(255, 255, 255)'
	}
	let least = 21
	for (const e of document.body.querySelectorAll('*')) {
		if (![...e.childNodes].some(n => n.nodeType == 3 && n.data.trim())) continue
		const [a, b] = [light(getComputedStyle(e).color), light(behind(e))].sort((x, y) => y - x)
		least = Math.min(least, (a + .05) / (b + .05))
	}
	return least
})()`

// LeastContrast returns the lowest contrast between text and background on the page, as defined by
// WCAG.
func (tab *Tab) LeastContrast() float64 {
	tab.T.Helper()
	return Evaluate[float64](tab, leastContrast)
}
