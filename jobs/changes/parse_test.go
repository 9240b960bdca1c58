package changes

import (
	"bytes"
	"strings"
	"testing"
)

const movedLine = `{"position":"7-2-00000000000000ff-u1","seq":7,"index":0,"time":"2026-12-18T14:31:59.001Z","cause":"client","user":"app",` +
	`"effects":[{"db":0,"keys":["k"],"command":["MOVE","k","1"]},{"db":0,"keys":["k"],"command":["SET","k",{"base64":"AP8="}]}],` +
	`"values":[{"db":0,"key":"k","type":"string","value":{"base64":"AP8="}},{"db":1,"key":"k","type":"string","value":"<b>"}]}` + "\n"

func TestParseChange(t *testing.T) {
	c, err := ParseChange([]byte(movedLine))
	if err != nil || string(c.AppendJSON(nil)) != movedLine || c.Values[0].Effect != 1 || c.Values[1].Effect != 0 {
		t.Errorf("%+v, %v", c, err)
	}
}

func FuzzParseChange(f *testing.F) {
	f.Add([]byte(movedLine))
	withoutValues, _, _ := strings.Cut(movedLine, `,"values"`)
	f.Add([]byte(withoutValues + "}"))
	f.Fuzz(func(t *testing.T, line []byte) {
		c, err := ParseChange(line)
		if err != nil {
			return
		}
		once := c.AppendJSON(nil)
		if whole := append(JSON(&c), '\n'); !bytes.Equal(once, whole) {
			t.Errorf("the parts give %s, not %s", once, whole)
		}
		if again, err := ParseChange(once); err != nil || !bytes.Equal(again.AppendJSON(nil), once) {
			t.Errorf("%s changes when it is read again: %v", once, err)
		}
	})
}
