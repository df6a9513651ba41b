// Package releases maps the numbers of past releases to their commits. Tests that run a past
// release or open its data name it by its number.
package releases

// Previous is the number of the latest past release.
const Previous = "0.8"

// Commit returns the commit of a past release, such as "0.3", and false for any other text.
func Commit(number string) (string, bool) {
	commit, ok := commits()[number]
	return commit, ok
}

// commits has the same rows as the table of releases in CONTRIBUTING.md.
func commits() map[string]string {
	return map[string]string{"0.1": "c2083a9", "0.2": "9726211", "0.3": "7bb47a7b",
		"0.4": "b87e3a3d", "0.5": "066f3345", "0.6": "79f6643a", "0.7": "0df399cf",
		"0.8": "5db8667e"}
}
