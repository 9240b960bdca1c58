package engine

import (
	"testing"
)

// BenchmarkPermit is what access control adds to a command: nothing to speak of for a user
// that may do everything.
func BenchmarkPermit(b *testing.B) {
	e := New(Config{})
	args := [][]byte{[]byte("GET"), []byte("user:1000")}
	cmd, err := e.table.Lookup(args)
	if err != nil {
		b.Fatal(err)
	}
	for _, rules := range []string{"~* &* +@all", "~user:* &* +@all", "~a:* ~b:* (~user:* +@read)"} {
		b.Run(rules, func(b *testing.B) {
			account, err := e.Users.Unlisted("u", "on nopass "+rules)
			if err != nil {
				b.Fatal(err)
			}
			s := e.NewSession(1, Peer{}, nil)
			s.account = account
			b.ReportAllocs()
			for b.Loop() {
				if err := s.permit(cmd, args); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
