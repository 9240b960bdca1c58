package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// A test is what the source says about a top-level test, fuzz target or example.
type test struct {
	name, file string
	tagged     bool      // its file needs the build tag "broken"
	opening    string    // the function of package testenv that it calls before anything else
	uses       []string  // the marks that it refers to, directly or through the package's test files
	code       []snippet // its own, and then what it refers to in the package's test files
}

// A snippet is the source of a function, method, variable or constant, without the comment above it.
type snippet struct{ name, file, text string }

// The functions of package testenv that make a test or a subtest long, and those that mark a threshold.
var (
	longMarks      = []string{"Exhaustive", "RedoubtWithTags"}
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
// go test then runs, and reports the error. Only with follow do the tests have their uses and code, which takes longer.
func readTests(dir string, files []string, follow bool) []test {
	tests, declared := []test{}, declarations{}
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil
		}
		err = eachDeclaration(name, string(text), func(s snippet, node ast.Node) {
			declared.add(s, node)
			f, isFunc := node.(*ast.FuncDecl)
			if isFunc && f.Recv == nil && f.Body != nil && s.name != "TestMain" && testFunction.MatchString(s.name) {
				tests = append(tests, test{name: s.name, file: name, opening: opening(f.Body)})
			}
		})
		if err != nil {
			return nil
		}
	}
	if !follow {
		return tests
	}
	for i := range tests {
		tests[i].uses, tests[i].code = declared.reachedFrom(tests[i].name)
	}
	return tests
}

// eachDeclaration visits the top-level functions, methods, variables and constants of a file.
func eachDeclaration(file, text string, visit func(snippet, ast.Node)) error {
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	offset := positions.File(parsed.Pos()).Offset
	ast.Inspect(parsed, func(node ast.Node) bool {
		var names []*ast.Ident
		switch d := node.(type) {
		case *ast.FuncDecl:
			names = []*ast.Ident{d.Name}
		case *ast.ValueSpec:
			names = d.Names
		}
		for _, id := range names {
			visit(snippet{id.Name, file, text[offset(node.Pos()):offset(node.End())]}, node)
		}
		return names == nil
	})
	return nil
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
	code  []snippet
	uses  []string
	names map[string]bool
}

func (all declarations) add(s snippet, source ast.Node) {
	d := all[s.name]
	if d.names == nil {
		d.names = map[string]bool{}
	}
	d.code = append(d.code, s)
	ast.Inspect(source, func(node ast.Node) bool {
		if id, ok := node.(*ast.Ident); ok && id.Name != "_" {
			d.names[id.Name] = true
			if slices.Contains(longMarks, id.Name) || slices.Contains(thresholdMarks, id.Name) {
				d.uses = append(d.uses, id.Name)
			}
		}
		return true
	})
	all[s.name] = d
}

func (all declarations) reachedFrom(root string) (uses []string, code []snippet) {
	seen := map[string]bool{}
	for todo := []string{root}; len(todo) > 0; todo = todo[1:] {
		if d, ok := all[todo[0]]; ok && !seen[todo[0]] {
			seen[todo[0]] = true
			uses = append(uses, d.uses...)
			code = append(code, d.code...)
			todo = slices.AppendSeq(todo, maps.Keys(d.names))
		}
	}
	slices.Sort(uses)
	return slices.Compact(uses), code
}
