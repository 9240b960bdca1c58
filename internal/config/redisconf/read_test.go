package redisconf

import "testing"

func TestIs(t *testing.T) {
	for text, want := range map[string]bool{
		"port 1": true, "\ufeff# a: b\r\n\r\n  bind ::1": true, `requirepass "a: b"`: true,
		"port: 1": false, "port  : 1": false, "etcd :\n- a": false, "# port 1": false, "--- # a": false, "{a: b}": false, "- a": false,
	} {
		if Is([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

// FuzzApply: whatever is not applied has a reason.
func FuzzApply(f *testing.F) {
	f.Add([]byte("bind - *\nport\ndir a\naclfile 'b'\nhz \"\\n\"\nsave\nnone 1\netcd a, b"))
	f.Fuzz(func(t *testing.T, content []byte) {
		all, _ := parse("f", content)
		for _, v := range Apply(all, Node{
			Flags: []string{"listen", "aclfile", "etcd"}, Parameters: []string{"hz"},
			SetFlag: func(string, string) error { return nil }, Direct: func(string, []string) (bool, error) { return false, nil },
		}) {
			if v.Outcome != Applied && v.Why == "" {
				t.Errorf("%v is %s without a reason", v, v.Outcome)
			}
		}
	})
}
