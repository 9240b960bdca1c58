package runbooks

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestEveryCriticalConditionHasADrill(t *testing.T) {
	var drilled []string
	root := testenv.Root(t)
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		codes, err := drillsIn(path)
		drilled = append(drilled, codes...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range condition.Rows() {
		if row.Has(condition.Critical) && !slices.Contains(drilled, row.Code) {
			t.Errorf("%s can be critical, but no test causes it and follows its runbook; see `go doc ./test/runbooks`", row.Code)
		}
	}
}

// drillsIn returns the codes whose runbooks a file begins.
func drillsIn(path string) (codes []string, _ error) {
	source, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(source, []byte("runbooks.")) {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for node := range ast.Preorder(file) {
		if call, ok := node.(*ast.CallExpr); ok && slices.Contains([]string{"Await", "AwaitDoctor", "Follow"}, nameIn("runbooks", call.Fun)) {
			codes = append(codes, nameIn("condition", call.Args[2]))
		}
	}
	return codes, nil
}

// nameIn returns Name if the expression is pkg.Name.
func nameIn(pkg string, e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if id, ok := selector.X.(*ast.Ident); ok && id.Name == pkg {
			return selector.Sel.Name
		}
	}
	return ""
}
