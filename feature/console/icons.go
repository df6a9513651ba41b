package console

import (
	"fmt"
	"html/template"
)

// icon returns an icon as SVG. Screen readers skip the icon, so templates must put a text beside
// it.
func icon(name string) (template.HTML, error) {
	path, ok := icons()[name]
	if !ok {
		return "", fmt.Errorf("the console has no icon %q", name)
	}
	return template.HTML(`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="` + path +
		`"/></svg>`), nil
}

// icons are SVG paths in a box of 24 by 24.
func icons() map[string]string {
	return map[string]string{
		// Icons of the main pages.
		"overview": "M4.5 18a9 9 0 1 1 15 0M12 14.5l3.5-5",
		"content":  "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
		"files":    "M3 8a2 2 0 0 1 2-2h4l2 2.5h8a2 2 0 0 1 2 2V17a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2z",
		"history":  "M12 7.5V12l3 2M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0z",
		"health":   "M3 12h4l3-7 4 14 3-7h4",
		"admin": "M4 7h8M16 7h4M4 17h4M12 17h8M16 7a2 2 0 1 1-4 0 2 2 0 0 1 4 0zM12 17a2 2 0 1 1-4 " +
			"0 2 2 0 0 1 4 0z",

		// Icons of actions.
		"add":    "M12 5v14M5 12h14",
		"search": "M16 16l4.5 4.5M18 11a7 7 0 1 1-14 0 7 7 0 0 1 14 0z",
		"copy":   "M9 9h10v11H9zM5 15V4h10",
		"link": "M10 14.5a4 4 0 0 0 5.7 0l3-3a4 4 0 0 0-5.7-5.7l-1 1M14 9.5a4 4 0 0 0-5.7 0l-3 3a4 " +
			"4 0 0 0 5.7 5.7l1-1",
		"open":     "M14 4h6v6M20 4l-9 9M18 14v5a1 1 0 0 1-1 1H5a1 1 0 0 1-1-1V7a1 1 0 0 1 1-1h5",
		"download": "M12 4v11M7 10.5l5 5 5-5M4 20h16",
		"upload":   "M12 16V5M7 9.5l5-5 5 5M4 20h16",
		"remove":   "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
		"rename":   "M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5",
		"retry":    "M20 12a8 8 0 1 1-2.3-5.7L20 8.5M20 4v4.5h-4.5",
		"undo":     "M4 9h10a5.5 5.5 0 0 1 0 11H8M8 5L4 9l4 4",

		// Icons of states, such as good or bad.
		"good": "M8 12.5l3 3 5.5-6.5M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0z",
		"warn": "M12 4l9 16H3zM12 10v4.5M12 17.3h.01",
		"bad":  "M9 9l6 6M15 9l-6 6M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0z",

		// Icons of kinds of content and other things.
		"tag":      "M4 4h8l8.5 8.5-8 8L4 12zM8.5 8.5h.01",
		"calendar": "M4 6h16v14H4zM4 10.5h16M8.5 3.5V8M15.5 3.5V8",
		"peer":     "M4 4.5h16v6H4zM4 13.5h16v6H4zM7.5 7.5h.01M7.5 16.5h.01M12 7.5h5M12 16.5h5",
		"user":     "M16 8a4 4 0 1 1-8 0 4 4 0 0 1 8 0zM4.5 20a7.5 7.5 0 0 1 15 0",
		"key":      "M12 15.5a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0zM11 12.5L20 3.5M16.5 7l3 3",
		"lock":     "M5.5 10.5h13V20h-13zM8 10.5V8a4 4 0 0 1 8 0v2.5M12 14.5v2",
		"image":    "M4 5h16v14H4zM4 16l5-5 4 4 2.5-2.5L20 17M15.5 9h.01",
		"video":    "M4 5h16v14H4zM10 9l5 3-5 3z",
		"audio": "M9 17.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0zM20 15.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 " +
			"0 1 5 0zM9 17.5V6l11-2v11.5",
		"text":    "M6 3h8l5 5v13H6zM14 3v5h5M9 13h7M9 17h5",
		"archive": "M4 4h16v5H4zM5.5 9v11h13V9M10 13h4",
		"website": "M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0zM3 12h18M12 3c5 5 5 13 0 18M12 3c-5 5-5 13 0 18",
		"data": "M20 6c0 1.7-3.6 3-8 3S4 7.7 4 6s3.6-3 8-3 8 1.3 8 3zM4 6v12c0 1.7 3.6 3 8 3s8-1.3 " +
			"8-3V6M4 12c0 1.7 3.6 3 8 3s8-1.3 8-3",
	}
}
