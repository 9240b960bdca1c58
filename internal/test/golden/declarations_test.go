package golden

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// exports returns the packages in dir that other modules can import, and by path those and all their dependencies.
// It reads declarations from source, because compiling a release with its own dependency versions takes minutes.
func exports(t *testing.T, dir string) (*apidiff.Module, map[string]*types.Package) {
	t.Helper()
	all, err := packages.Load(&packages.Config{
		Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps,
		Env: append(os.Environ(), "CGO_ENABLED=0"),
	}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	m := &apidiff.Module{Path: module}
	d := declarations{token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}}
	for _, p := range all {
		if p.Name == "main" || strings.Contains(p.PkgPath+"/", "/internal/") {
			continue
		}
		checked, err := d.check(p)
		if err != nil {
			t.Fatal(err)
		}
		m.Packages = append(m.Packages, checked)
	}
	if len(m.Packages) == 0 {
		t.Fatalf("%s has no public packages", dir)
	}
	return m, d.checked
}

// declarations type-checks packages without their function bodies.
type declarations struct {
	files   *token.FileSet
	checked map[string]*types.Package
}

func (d declarations) check(p *packages.Package) (_ *types.Package, err error) {
	if done := d.checked[p.PkgPath]; done != nil {
		return done, nil
	}
	if len(p.Errors) > 0 {
		return nil, fmt.Errorf("%s: %v", p.PkgPath, p.Errors)
	}
	files := make([]*ast.File, len(p.GoFiles))
	for i, name := range p.GoFiles {
		if files[i], err = parser.ParseFile(d.files, name, nil, parser.SkipObjectResolution); err != nil {
			return nil, err
		}
	}
	config := types.Config{
		IgnoreFuncBodies: true,
		Importer:         importerFunc(func(path string) (*types.Package, error) { return d.check(p.Imports[path]) }),
	}
	checked, err := config.Check(p.PkgPath, d.files, files, nil)
	if err != nil {
		return nil, err
	}
	d.checked[p.PkgPath] = checked
	return checked, nil
}

type importerFunc func(path string) (*types.Package, error)

func (f importerFunc) Import(path string) (*types.Package, error) { return f(path) }
