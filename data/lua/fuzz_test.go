package lua_test

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
	"github.com/redoubtdb/redoubt/test/luagen"
)

func addPrograms(f *testing.F) {
	for _, source := range []string{
		`local a, b = 1, 2 a, b = b, a return a .. b, #{a, nil, b}, not a or b and nil`,
		`local t = setmetatable({}, {__index = function(t, k) return k end, __call = function(...) return ... end}) return t.x, t(1)`,
		`local c = coroutine.wrap(function(...) for i = 1, 3 do coroutine.yield(i, ...) end end) return c(1), c(), pcall(c)`,
		`local function f(...) return select("#", ...), arg end repeat local x = f(1, nil) until function() return x end`,
		`for k, v in pairs{1, x = 2, [2.5] = "\65\n"} do if k == 1 then break elseif v then x = [==[]]]==] end end --[[ ]]`,
		`local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return ("%5.1f %q"):format(2^0.5, "a"):gsub("(%d)", "%1%1")`,
		`return xpcall(function() local t t.x.y = 0x1p4 % 1e3 end, loadstring("return ..."))`,
		`for i = 1, 3 do; local x = i; if i == 2 then goto continue end ::again:: f = function() return x end ::continue:: end goto last ::last::`,
	} {
		f.Add(source)
	}
	f.Add(luagen.Program(1))
}

// FuzzCompile: any source compiles or has a syntax error.
func FuzzCompile(f *testing.F) {
	addPrograms(f)
	f.Fuzz(func(t *testing.T, source string) {
		var syntax lua.SyntaxError
		if proto, err := lua.Compile(source, "=fuzz"); (proto == nil) != errors.As(err, &syntax) {
			t.Errorf("%v, %v", proto, err)
		}
	})
}

// FuzzRun: any program returns, raises an error or is stopped, and its VM can run the next one.
func FuzzRun(f *testing.F) {
	addPrograms(f)
	after, err := lua.Compile("return 6 * ...", "=after")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, source string) {
		proto, err := lua.CompileLegacy(source, "=fuzz")
		if err != nil {
			return
		}
		vm, polls, enough := lua.NewVM(1<<20), 0, errors.New("enough")
		err = vm.Run(func() error {
			if polls++; polls > 20 {
				return enough
			}
			return nil
		}, func(l *lua.Thread) {
			globals := l.NewTable(0, 0)
			stdlib.Open(l, vm, globals)
			l.Call1(l.NewClosure(proto, globals))
		})
		if raised := (*lua.Error)(nil); err != nil && !errors.Is(err, enough) && !errors.As(err, &raised) {
			t.Errorf("%v", err)
		}
		var got lua.Value
		err = vm.Run(nil, func(l *lua.Thread) { got = l.Call1(l.NewClosure(after, l.NewTable(0, 0)), lua.Int(7)) })
		if err != nil || !lua.RawEqual(got, lua.Int(42)) {
			t.Errorf("the next program gives %v, %v", got.Text(), err)
		}
	})
}
