package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
)

// A test is what the source says about a top-level test, fuzz target or example.
type test struct {
	name, file string
	tagged     bool     // its file needs the build tag "broken"
	opening    string   // the function of package testenv that it calls before anything else
	uses       []string // the marks that it refers to, directly or through the package's test files
	files      []string // the test files with the code that it refers to
}

// The functions of package testenv that make a test or a subtest long, and those that mark a threshold.
var (
	longMarks      = []string{"Exhaustive", "RedoubtWithTags", "BeforeResumption", "BeforeFinalization", "BeforeRollingKeys"}
	thresholdMarks = []string{"Measurement", "Measuring"}
)

// long reports whether `make ci` leaves the test, or a part of it, to `make test-all`.
func (t test) long() bool { return overlap(t.uses, longMarks) }

func (t test) hasThreshold() bool { return overlap(t.uses, thresholdMarks) }

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

var testFunction = regexp.MustCompile(`^(Test|Fuzz|Example)($|\P{Ll})`)

// readTests returns the tests in a package's test files. If one does not parse, it returns nil, which means unknown:
// go test then runs, and reports the error. Only with follow do the tests have their uses and files, which takes longer.
func readTests(dir string, files []string, follow bool) []test {
	tests, declared := []test{}, declarations{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch d := node.(type) {
			case *ast.FuncDecl:
				declared.add(d.Name.Name, name, d)
				if d.Recv == nil && d.Body != nil && d.Name.Name != "TestMain" && testFunction.MatchString(d.Name.Name) {
					tests = append(tests, test{name: d.Name.Name, file: name, opening: opening(d.Body)})
				}
				return false
			case *ast.ValueSpec:
				for _, id := range d.Names {
					declared.add(id.Name, name, d)
				}
				return false
			}
			return true
		})
	}
	if !follow {
		return tests
	}
	for i := range tests {
		tests[i].uses, tests[i].files = declared.reachedFrom(tests[i].name)
	}
	return tests
}

// opening returns F if the first statement, apart from t.Parallel(), is a call of testenv.F.
func opening(body *ast.BlockStmt) string {
	for _, statement := range body.List {
		if e, ok := statement.(*ast.ExprStmt); ok {
			if call, ok := e.X.(*ast.CallExpr); ok {
				if memberOf("t", call.Fun) == "Parallel" {
					continue
				}
				return memberOf("testenv", call.Fun)
			}
		}
		break
	}
	return ""
}

// memberOf returns Name if the node is qualifier.Name.
func memberOf(qualifier string, node ast.Node) string {
	if s, ok := node.(*ast.SelectorExpr); ok {
		if id, ok := s.X.(*ast.Ident); ok && id.Name == qualifier {
			return s.Sel.Name
		}
	}
	return ""
}

// declarations has a package's functions, methods and variables by name. Those that share a name count as one,
// which can only select a test too many.
type declarations map[string]declaration

type declaration struct {
	files, uses []string
	names       map[string]bool
}

func (all declarations) add(name, file string, source ast.Node) {
	d := all[name]
	if d.names == nil {
		d.names = map[string]bool{}
	}
	d.files = append(d.files, file)
	ast.Inspect(source, func(node ast.Node) bool {
		if id, ok := node.(*ast.Ident); ok && id.Name != "_" {
			d.names[id.Name] = true
			if slices.Contains(longMarks, id.Name) || slices.Contains(thresholdMarks, id.Name) {
				d.uses = append(d.uses, id.Name)
			}
		}
		return true
	})
	all[name] = d
}

func (all declarations) reachedFrom(root string) (uses, files []string) {
	seen := map[string]bool{}
	for todo := []string{root}; len(todo) > 0; todo = todo[1:] {
		if d, ok := all[todo[0]]; ok && !seen[todo[0]] {
			seen[todo[0]] = true
			uses, files, todo = append(uses, d.uses...), append(files, d.files...), slices.AppendSeq(todo, maps.Keys(d.names))
		}
	}
	slices.Sort(uses)
	slices.Sort(files)
	return slices.Compact(uses), slices.Compact(files)
}
