package human_test

import (
	"fmt"
	"testing"

	"github.com/underlay/underlay/internal/human"
)

func TestInvisibleCharactersAreShown(t *testing.T) {
	for name, want := range map[string]string{
		"": "", "plain name.txt": "plain name.txt", "süß 图片.jpg": "süß 图片.jpg", "שלום.txt": "שלום.txt",
		"invoice-\u202egnp.exe": "invoice-[U+202E]gnp.exe", "a\u2066b\u2069": "a[U+2066]b[U+2069]",
		"pay\u200dpal": "pay[U+200D]pal", "zero\u200bwidth": "zero[U+200B]width",
		"two\nlines\x00": "two[U+000A]lines[U+0000]", "\ufeffbom": "[U+FEFF]bom",
		"filler\u3164": "filler[U+3164]",
		// a family, a word of Persian, the flag of Wales
		"👩\u200d👩\u200d👧": "👩\u200d👩\u200d👧", "می\u200cخواهم": "می\u200cخواهم",
		"🏴\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f": "🏴\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f",
	} {
		if got := human.Visible(name); got != want {
			t.Errorf("%q is shown as %q, want %q", name, got, want)
		}
	}
}

func TestInvisibleCharactersAreShownInPages(t *testing.T) {
	const page = "<p title=\"%[1]s\">\n\t%[1]s<input value=\"%[2]s\">%[1]s" +
		"<textarea>\n%[2]s</textarea><pre data-verbatim class=\"a\">%[2]s</pre><pre>%[1]s</pre>"
	got := human.VisibleInPage(fmt.Appendf(nil, page, "a\u202eb", "a\u202eb"))
	if want := fmt.Sprintf(page, "a[U+202E]b", "a\u202eb"); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
