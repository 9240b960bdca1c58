package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// shortestGuard is the shortest limit that looks like one against hangs. Shorter ones end an attempt, or are meant to expire.
const shortestGuard = 5 * time.Second

// limitedCalls are the functions and methods whose argument limits a wait.
var limitedCalls = []string{
	"Eventually", "WithTimeout", "After", "NewTimer", "SetDeadline", "SetReadDeadline", "SetWriteDeadline", "Wait", "Ready", "Terminate", "Interrupt",
}

// withoutPatience are the folders that run in virtual time, or that testenv imports.
var withoutPatience = []string{"../test/sim", "../test/s3usage", "../internal/crypto/pki"}

// TestTestsShareOneLimit refuses deadlines that a busy machine can miss.
func TestTestsShareOneLimit(t *testing.T) {
	err := filepath.WalkDir("..", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || entry.Name() == ".git" || slices.Contains(withoutPatience, filepath.ToSlash(name))):
			return filepath.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}

		for _, line := range ownDeadlines(t, name, nil) {
			t.Errorf("%s:%d has a deadline of its own: use testenv.Patience, or give the reason in a comment on that line", name, line)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestOwnDeadlinesAreFound(t *testing.T) {
	const text = `package p
func TestReal(t *testing.T) {
	context.WithTimeout(ctx, 20*time.Second)
	nc.SetDeadline(time.Now().Add(time.Minute))
	<-time.After(10 * time.Second) // the length of the fault
	testenv.Eventually(t, testenv.Patience, "it", func() { time.Sleep(10 * time.Second) })
	context.WithTimeout(ctx, 5*time.Minute)
	now.After(then.Add(time.Minute))
}
func TestVirtual(t *testing.T) {
	bubble.Test(t, func(*testing.T) { <-time.After(time.Minute) })
}`
	if got := ownDeadlines(t, "p_test.go", text); !slices.Equal(got, []int{3, 4}) {
		t.Errorf("found the lines %v", got)
	}
}

// ownDeadlines returns the lines of a file that limit a wait in real time without a reason. text is as for parser.ParseFile.
func ownDeadlines(t *testing.T, name string, text any) (lines []int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	commented := map[int]bool{}
	for _, c := range file.Comments {
		commented[files.Position(c.Pos()).Line] = true
	}

	for _, decl := range file.Decls {
		if usesVirtualTime(decl) {
			continue
		}
		for n := range ast.Preorder(decl) {
			call, _ := n.(*ast.CallExpr)
			if call == nil || !slices.Contains(limitedCalls, calledName(call)) {
				continue
			}
			for _, arg := range call.Args {
				limit, line := literalLimit(arg), files.Position(arg.Pos()).Line
				if limit >= shortestGuard && limit <= testenv.Patience && !commented[line] {
					lines = append(lines, line)
				}
			}
		}
	}
	return lines
}

func usesVirtualTime(decl ast.Decl) bool {
	for n := range ast.Preorder(decl) {
		if name, _ := n.(*ast.Ident); name != nil && (name.Name == "bubble" || name.Name == "synctest") {
			return true
		}
	}
	return false
}

// calledName returns the name of a function or method, without its package or receiver.
func calledName(call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// literalLimit returns the value of an expression such as 20*time.Second or time.Now().Add(time.Minute), or else 0.
func literalLimit(e ast.Expr) time.Duration {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return map[string]time.Duration{"time.Second": time.Second, "time.Minute": time.Minute}[types.ExprString(e)]
	case *ast.BinaryExpr:
		factor, err := strconv.Atoi(types.ExprString(e.X))
		if err == nil && e.Op == token.MUL {
			return time.Duration(factor) * literalLimit(e.Y)
		}
	case *ast.CallExpr:
		if types.ExprString(e.Fun) == "time.Now().Add" {
			return literalLimit(e.Args[0])
		}
	}
	return 0
}
