package engine_test

import (
	"fmt"
	"strings"
	"testing"
)

// Earlier versions accepted more than Lua 5.1. A library that they have stored or dumped still loads,
// although FUNCTION LOAD refuses it, as Redis does.
func TestLibrariesOfEarlierVersionsLoad(t *testing.T) {
	var names, sum []string
	for i := range 80 {
		names = append(names, fmt.Sprintf("local v%d = 1", i))
		sum = append(sum, fmt.Sprint("v", i))
	}
	for body, want := range map[string]string{
		`local n = 0 for i = 1, 5 do if i % 2 == 0 then goto continue end local x = i n = n + x ::continue:: end return n`:                           ":9",
		`local fs, i = {}, 1 ::top:: local x = i fs[i] = function() return x end i = i + 1 if i < 4 then goto top end return fs[1]() + fs[3]()`:      ":4",
		`local f for i = 1, 9 do do local x = i f = function() return x end goto out end end ::out:: local a, b, c, d, e = 7, 7, 7, 7, 7 return f()`: ":1",
		`local n = 0 ::l:: n = n + 1 do goto l n = 50 ::l:: end return n`:                                                                            ":1",
		`; for i = 1, 2 do; end;; return 2`:                 ":2",
		`if 1 == 1then return 3end`:                         ":3",
		"return tonumber\n('4')":                            ":4",
		`return ("\261"):byte()`:                            ":5",
		"return " + strings.Repeat("not ", 300) + "1 and 6": ":6",
		strings.Join(names, " ") + " return (function() return " + strings.Join(sum, " + ") + " end)()": ":80",
	} {
		code := "#!lua name=old\nredis.register_function('f', function() " + body + " end)"
		e, _, c := primary()
		if got := ask(t, c, "FUNCTION", "LOAD", code); !strings.HasPrefix(got, "-ERR Error compiling function") {
			t.Errorf("FUNCTION LOAD of %.60q: %q", body, got)
		}
		e.Keyspace().Libraries().Put("old", code)
		_, dump, _ := strings.Cut(strings.TrimSuffix(ask(t, c, "FUNCTION", "DUMP"), "\r\n"), "\r\n")
		stored := do(t, c, "FCALL f 0")
		ask(t, c, "FUNCTION", "FLUSH")
		ask(t, c, "FUNCTION", "RESTORE", dump)
		if restored := do(t, c, "FCALL f 0"); stored != want || restored != want {
			t.Errorf("%.60q: %q when stored, %q when restored, want %q", body, stored, restored, want)
		}
	}
}
