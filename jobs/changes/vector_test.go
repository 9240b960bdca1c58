package changes

import "testing"

const (
	firstShard  = "0:7-2-00000000000000ff"
	secondShard = ",3:5-1-00000000000000aa"
)

func TestShardedPositionText(t *testing.T) {
	for text, valid := range map[string]bool{
		firstShard: true, firstShard + secondShard: true, firstShard + "-u2" + secondShard: true, firstShard + secondShard + ",s0": true,
		secondShard[1:]: false, firstShard + secondShard + secondShard: false, firstShard + ",": false, firstShard + "-s1": false,
		firstShard + "-u2" + secondShard + "-u1": false, firstShard + "-u2,s1": false, firstShard + ",s-1": false, "14:31": false,
	} {
		if p, err := ParsePosition(text); (err == nil) != valid || valid && p.String() != text {
			t.Errorf("%s is read as %v, %v", text, p, err)
		}
	}
}

func FuzzParsePosition(f *testing.F) {
	f.Add(firstShard + "-u2" + secondShard)
	f.Add(firstShard + secondShard + ",s4")
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePosition(text); err == nil && p.Shards != "" && p.vector().position().Shards != p.Shards {
			t.Errorf("%q is read as %v", text, p.vector())
		}
	})
}
