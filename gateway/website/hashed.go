package website

import (
	gopath "path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// hashedFolder matches the folders in which build tools give every file a versioned address.
	hashedFolder = regexp.MustCompile(`/(_next/static|_astro|_nuxt|_app/immutable)/`)
	// assetFolder matches the folders that have both hashed files and hand-named ones.
	assetFolder = regexp.MustCompile(`/(assets|static)/`)
	// hashedPicture matches the names that Hugo and webpack give to pictures in any folder.
	hashedPicture = regexp.MustCompile(`_hu_?[0-9a-f]{14,}(_|$)|^[0-9a-f]{20}$`)
	// hexHash matches a part of a name that ends in a hash of webpack, Hugo or MkDocs.
	hexHash = regexp.MustCompile(`(?:^|[-_~])([0-9a-f]{8,})$`)
	// shortHash matches a part of a name that ends in a hash of Vite or esbuild.
	shortHash = regexp.MustCompile(`(?:^|-)([\w-]{8})$`)
	// counterDigits matches a year or a camera's counter.
	counterDigits = regexp.MustCompile(`\d{4}`)
)

// IsHashed reports whether a path names a script, style sheet, font or picture with a build tool's
// hash in its address. Pages, documents, data and source maps never count. A picture needs better
// evidence than code, because people name pictures by hand and remove them on purpose.
func IsHashed(path string) bool {
	folder, name := gopath.Split(path)
	extension := gopath.Ext(name)
	name = strings.TrimSuffix(name, extension)
	inAssets := assetFolder.MatchString(folder)
	switch extension {
	case ".js", ".mjs", ".css", ".wasm", ".woff", ".woff2", ".ttf", ".otf", ".eot":
		return hashedFolder.MatchString(folder) || hasHash(name, func(hash string) bool {
			return isRandom(hash) || inAssets && strings.ContainsFunc(hash, isUpperOrDigit)
		})
	case ".avif", ".gif", ".ico", ".jpeg", ".jpg", ".png", ".svg", ".webp":
		return hashedFolder.MatchString(folder) ||
			hashedPicture.MatchString(name) && strings.ContainsFunc(name, unicode.IsLetter) ||
			inAssets && hasHash(name, isRandom)
	}
	return false
}

// hasHash reports whether a name without its extension has an accepted hash after its first word.
// A long hash may also be the whole name.
func hasHash(name string, accepts func(hash string) bool) bool {
	return slices.ContainsFunc(strings.Split(name, "."), func(part string) bool {
		hash := hexHash.FindStringSubmatch(part)
		if hash == nil {
			hash = shortHash.FindStringSubmatch(part)
		}
		return hash != nil && accepts(hash[1]) &&
			(len(hash[1]) >= 16 || !strings.HasPrefix(name, hash[1]))
	})
}

// isRandom reports whether a possible hash looks unlike a word, a date or a counter.
func isRandom(hash string) bool {
	if strings.Trim(hash, "0123456789abcdef") == "" {
		return strings.ContainsFunc(hash, unicode.IsLetter) &&
			strings.ContainsFunc(hash, unicode.IsDigit)
	}
	return strings.ContainsFunc(hash[1:], unicode.IsUpper) && !counterDigits.MatchString(hash)
}

func isUpperOrDigit(c rune) bool { return unicode.IsUpper(c) || unicode.IsDigit(c) }
