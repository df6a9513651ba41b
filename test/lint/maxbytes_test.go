package lint

import (
	"go/ast"
	"go/types"
	"testing"
)

// Before Go 1.27.4, http.MaxBytesReader sets a response header without a lock (GO-2026-6859). That
// crashes the process if another goroutine uses the headers. Without a ResponseWriter it sets none.
func TestBodyLimitsGetNoResponseWriter(t *testing.T) {
	eachSource(t, func(path string, s source) {
		for n := range ast.Preorder(s.file) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			name := types.ExprString(call.Fun)
			if name == "http.MaxBytesHandler" ||
				name == "http.MaxBytesReader" && types.ExprString(call.Args[0]) != "nil" {
				t.Errorf("%s:%d can race on the response headers; use http.MaxBytesReader(nil, ...)", path,
					s.line(call))
			}
		}
	})
}
