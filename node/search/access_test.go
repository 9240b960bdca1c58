package search_test

import (
	"strings"
	"testing"
)

func TestChangingAnIndexNeedsWriteAccessToItsPrefixes(t *testing.T) {
	t.Parallel()
	changes := []string{"FT.ALTER staff SCHEMA ADD name NUMERIC", "FT.ALIASADD new hr", "FT.ALIASUPDATE goods hr", "FT.ALIASUPDATE staff shop",
		"FT.ALIASDEL people", "FT.DROPINDEX both DD", "FT.DROPINDEX hr"}
	c, log := newPrimary(t)
	c.expect("FT.CREATE hr PREFIX 1 hr: SCHEMA t TAG", "OK", "FT.CREATE shop PREFIX 1 shop: SCHEMA t TAG", "OK", "FT.CREATE both PREFIX 2 shop: hr: SCHEMA t TAG", "OK",
		"FT.ALIASADD staff hr", "OK", "FT.ALIASADD people hr", "OK", "FT.ALIASADD goods shop", "OK")
	script := c.must("SCRIPT", "LOAD", "return redis.pcall(unpack(ARGV))").Text
	become := func(rules string) { c.expect("ACL SETUSER u reset on nopass +@all "+rules, "OK", "AUTH u x", "OK") }
	entries := len(log.Entries())
	for _, rules := range []string{"", "~shop:*", "~shop:* %R~*", "~shop:* ~hr:1*", "~shop:* «(~* +get)»"} {
		become(rules)
		for _, change := range changes {
			c.expect(change, "-NOPERM…", "EVALSHA "+script+" 0 "+change, "-NOPERM…", "MULTI", "OK", change, "QUEUED", "EXEC", "[-NOPERM…")
		}
	}
	c.expect("FT.CREATE x SCHEMA t TAG", "-NOPERM…", "FT.CREATE x PREFIX 2 shop: hr: SCHEMA t TAG", "-NOPERM…")
	if denial := show(c.must("ACL", "LOG", "1")); !strings.Contains(denial, "object hr:* username u") || len(log.Entries()) != entries {
		t.Errorf("%d entries were logged, and the last denial is %s", len(log.Entries())-entries, denial)
	}
	become("%R~hr:* %W~shop:*")
	c.expect("FT.CREATE x PREFIX 2 shop: hr: SCHEMA t TAG", "OK")
	become("~shop:* %W~h*")
	for _, change := range changes {
		c.expect(change, "OK")
	}
}

func TestCursorEndsWithItsUsersRules(t *testing.T) {
	t.Parallel()
	for _, rules := range []string{"~d:*", "~* &*"} {
		create := "ACL SETUSER u on >x +@all " + rules
		for change, want := range map[string]string{
			"ACL SETUSER u >rotated":      "[[…",
			create:                        "[[…",
			"ACL SETUSER u resetkeys":     "-Cursor not found…",
			"ACL SETUSER u -ft.aggregate": "-Cursor not found…",
			"ACL DELUSER u;" + create:     "-Cursor not found…",
		} {
			admin, _ := newPrimary(t)
			admin.fill(5)
			admin.expect(createFilled, "OK", create, "OK")
			c := connect(t, admin.e)
			c.expect("AUTH u x", "OK")
			cursor := c.must(words("FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT 1")...).Elems[1].Text
			for request := range strings.SplitSeq(change, ";") {
				admin.must(words(request)...)
			}
			connect(t, admin.e).expect("AUTH u x", "OK", "FT.CURSOR READ i "+cursor, want)
		}
	}
}
