package node

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestScriptShowEqualsValkey(t *testing.T) {
	t.Parallel()
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
	commandtest.Play(t, startNode(t, nil).Addr(), testenv.Valkey9.Start(t).Addr, map[string]string{"show": `
		1> script show ` + sha + `
		1> script load "return 1"
		2> script show ` + sha + `
		2> script show ` + strings.ToUpper(sha) + `
		1> script show x
		1> script show ""
		1> script show
		1> script show a b
		1> script flush
		1> script show ` + sha + `
		1> eval "return 1" 0
		2> script show ` + sha,
	})
}
