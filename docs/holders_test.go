package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// hubs are the types that every feature is tempted to extend. A type that holds one can reach all of it, so its
// methods are the hub's in all but name.
var hubs = []struct {
	pkg, name  string
	maxMethods int
	holders    map[string]string // why each needs the whole hub
}{
	{"node/engine", "Engine", 177, map[string]string{
		"node.Node":                 "owns the engine",
		"node.settings":             "binds parameters to every part of the engine",
		"node.managedParameters":    "calls the bindings of settings",
		"node.joinTerms":            "calls the bindings of settings",
		"node/ops/admin.Admin":      "INFO and DEBUG cover every part of the engine",
		"node/server.Server":        "runs commands: the hot path",
		"node/server.loop":          "runs commands: the hot path",
		"node/engine.Session":       "runs commands: the hot path",
		"node/engine.Batch":         "runs commands: the hot path",
		"node/engine.scriptRun":     "adapter for script.Host",
		"node/engine.searchPrimary": "adapter for searchcmd.Primary",
		"node/engine.moveLog":       "adapter for moves.Log",
		"node/engine.moveStore":     "adapter for moves.Store",
	}},
	{"node", "Node", 131, map[string]string{
		"node.host":         "adapter for admin.Node",
		"node.sentinelView": "adapter for sentinel.Cluster",
		"node.follower":     "the replica's part of the lifecycle, as the callbacks of Shard.Follow",
	}},
}

// TestEngineAndNodeDoNotGrow caps the methods of the hubs, and refuses new types that hold one.
func TestEngineAndNodeDoNotGrow(t *testing.T) {
	sources := parseSources(t, "node")
	for _, hub := range hubs {
		var holders []string
		methods := 0
		for _, s := range sources {
			h, m := s.usesOf(hub.pkg, hub.name)
			holders, methods = append(holders, h...), methods+m
		}
		if methods == 0 || methods > hub.maxMethods {
			t.Errorf("%s has %d methods, want 1 to %d: give a new feature its own type", hub.name, methods, hub.maxMethods)
		}
		for _, h := range holders {
			if hub.holders[h] == "" {
				t.Errorf("%s holds the whole %s: give it a small interface or only its dependencies, as moves.Env does", h, hub.name)
			}
		}
		for _, h := range slices.Sorted(maps.Keys(hub.holders)) {
			if !slices.Contains(holders, h) {
				t.Errorf("%s no longer holds the %s: remove it from the list", h, hub.name)
			}
		}
	}
}

func TestWhatCountsAsAHolder(t *testing.T) {
	for _, c := range []struct {
		pkg, code string
		want      []string
	}{
		{"node", "type x struct{ n *Node }", []string{"node.x"}},
		{"node", "type x struct{ *Node }", []string{"node.x"}},
		{"node", "type x struct{ y struct{ all map[string][]*Node } }", []string{"node.x"}},
		{"node", "type x struct{ n atomic.Pointer[Node] }", []string{"node.x"}},
		{"node", "type x Node; type y = *Node", []string{"node.x", "node.y"}},
		{"node", "type x struct{ get func() *Node }", []string{"node.x"}},
		{"node", "func f() { type x struct{ n *Node } }", []string{"node.x"}},
		{"node", "var x struct{ n *Node }", []string{"node.struct{...}"}},
		{"node", "type x struct{ Node string; peer *sentinel.Node; set func(*Node) }", nil},
		{"other", `import "` + module + `node"; type x []*node.Node`, []string{"other.x"}},
		{"other", `import n "` + module + `node"; type x []*n.Node`, []string{"other.x"}},
		{"other", "type x struct{ n *Node }", nil},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; "+c.code, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := (source{c.pkg, file}).usesOf("node", "Node"); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.code, got, c.want)
		}
	}
}

// source is a Go file, and its package's path within the module.
type source struct {
	pkg  string
	file *ast.File
}

// parseSources parses a folder and its subfolders, without tests and test support.
func parseSources(t *testing.T, folder string) (sources []source) {
	t.Helper()
	files := token.NewFileSet()
	err := filepath.WalkDir(filepath.Join("..", folder), func(name string, _ fs.DirEntry, err error) error {
		pkg := strings.TrimPrefix(filepath.ToSlash(filepath.Dir(name)), "../")
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || isTestSupport(pkg) {
			return err
		}
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		sources = append(sources, source{pkg, file})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sources
}

// usesOf returns the file's types that hold a type, and the number of that type's methods in the file.
func (s source) usesOf(pkg, name string) (holders []string, methods int) {
	qualifier := s.qualifier(pkg)
	if qualifier == "" {
		return nil, 0
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil && holds(n.Recv, qualifier, name) {
				methods++
			}
		case *ast.TypeSpec:
			if holds(n.Type, qualifier, name) {
				holders = append(holders, s.pkg+"."+n.Name.Name)
			}
			return false
		case *ast.StructType:
			if holds(n, qualifier, name) {
				holders = append(holders, s.pkg+".struct{...}")
			}
			return false
		}
		return true
	})
	return holders, methods
}

// qualifier is the file's name for a package: "." if it needs none, "" if it does not import the package.
func (s source) qualifier(pkg string) string {
	if s.pkg == pkg {
		return "."
	}
	for _, spec := range s.file.Imports {
		if spec.Path.Value != `"`+module+pkg+`"` {
			continue
		}
		if spec.Name != nil {
			return spec.Name.Name
		}
		return path.Base(pkg)
	}
	return ""
}

// holds reports whether a type expression mentions a type, other than as a function's parameter.
func holds(expr ast.Node, qualifier, name string) (found bool) {
	ast.Inspect(expr, func(n ast.Node) bool {
		if found {
			return false
		}
		switch n := n.(type) {
		case *ast.Field:
			found = holds(n.Type, qualifier, name)
		case *ast.FuncType:
			found = n.Results != nil && holds(n.Results, qualifier, name)
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			found = ok && x.Name == qualifier && n.Sel.Name == name
		case *ast.Ident:
			found = qualifier == "." && n.Name == name
		default:
			return true
		}
		return false
	})
	return found
}
