package lint

import (
	"fmt"
	"go/types"
	"slices"
	"testing"
)

const (
	apiPath     = module + "/api"
	recordsPath = module + "/consensus/records"
)

// A stored record contains no type of package api. Otherwise a change of the API would change the
// stored data.
func (p program) checkRecords(t *testing.T) {
	for path, pkg := range p.packages {
		var want []string
		if path == fixture {
			want = []string{"api.DenyRule", "api.Name", "api.Outage", "api.Version", "api.Warning"}
		}
		if got := storedAPITypes(pkg.Info); !slices.Equal(got, want) {
			t.Errorf("the records of %s contain %v, want %v; give them types of their own",
				path, got, want)
		}
	}
}

// storedAPITypes returns the types of package api within the tables and codecs of a package.
func storedAPITypes(info *types.Info) []string {
	s := search{seen: make(map[types.Type]bool)}
	for _, expr := range info.Types {
		named, ok := types.Unalias(expr.Type).(*types.Named)
		if !ok || pathOf(named) != recordsPath {
			continue
		}
		if name := named.Obj().Name(); name == "Table" || name == "Codec" {
			for stored := range named.TypeArgs().Types() {
				s.visit(stored)
			}
		}
	}
	slices.Sort(s.found)
	return slices.Compact(s.found)
}

func pathOf(named *types.Named) string {
	if named.Obj().Pkg() == nil { // such as error
		return ""
	}
	return named.Obj().Pkg().Path()
}

// search collects the types of package api that other types contain.
type search struct {
	seen  map[types.Type]bool
	found []string
}

func (s *search) visit(t types.Type) {
	if s.seen[t] {
		return
	}
	s.seen[t] = true
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if pathOf(t) == apiPath {
			s.found = append(s.found, fmt.Sprint("api.", t.Obj().Name()))
			return
		}
		s.visit(t.Underlying())
	case *types.Struct:
		for field := range t.Fields() {
			s.visit(field.Type())
		}
	case *types.Map:
		s.visit(t.Key())
		s.visit(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices and arrays
		s.visit(t.Elem())
	}
}
