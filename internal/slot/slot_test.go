package slot

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
)

// The slots are those of CLUSTER KEYSLOT in Redis.
func TestOf(t *testing.T) {
	for key, want := range map[string]int{"": 0, "123456789": 0x31c3, "foo": 12182, "bar": 5061, "a{bar}{foo}": 5061, "{foo}}": 12182} {
		if got := Of([]byte(key)); got != want {
			t.Errorf("Of(%q) = %d, want %d", key, got, want)
		}
	}
	for key, want := range map[string]string{"a{}{b}": "a{}{b}", "a{{b}}": "{b", "a{b": "a{b", "}a{": "}a{"} {
		if got := string(tag([]byte(key))); got != want {
			t.Errorf("tag(%q) = %q, want %q", key, got, want)
		}
	}
}

func TestSplit(t *testing.T) {
	if got, want := Split(3), []Range{{0, 5460}, {5461, 10922}, {10923, 16383}}; !slices.Equal(got, want) {
		t.Errorf("Split(3) = %v, want %v", got, want)
	}
	for _, n := range []int{1, 2, 7, 500, Count} {
		next := 0
		for _, r := range Split(n) {
			if size := r.Last - r.First + 1; r.First != next || size < Count/n || size > Count/n+1 {
				t.Fatalf("Split(%d) has %v after slot %d", n, r, next-1)
			}
			next = r.Last + 1
		}
		if next != Count {
			t.Errorf("Split(%d) ends at slot %d", n, next-1)
		}
	}
}

func randomSet(rng *rand.Rand) (s Set) {
	for range rng.IntN(6) {
		first := rng.IntN(Count)
		s = s.Union(SetOf(Range{first, min(first+rng.IntN(3000), Count-1)}))
	}
	return s
}

func TestSetAlgebra(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 20 {
		a, b := randomSet(rng), randomSet(rng)
		union, both, rest := a.Union(b), a.Intersect(b), a.Minus(b)
		for i := range Count {
			if x, y := a.Has(i), b.Has(i); union.Has(i) != (x || y) || both.Has(i) != (x && y) || rest.Has(i) != (x && !y) {
				t.Fatalf("slot %d of %v and %v", i, a, b)
			}
		}
		if SetOf(a.Ranges()...) != a || len(slices.Collect(a.Slots())) != a.Len() {
			t.Fatalf("%v differs from its ranges or its length", a)
		}
	}
}

func FuzzParseSet(f *testing.F) {
	for _, text := range []string{"", "0-16383", "7, 1-3 5", "16384", "3-1", "-1", "1--2", "x"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseSet(text)
		if err != nil {
			return
		}
		if again, err := ParseSet(s.String()); err != nil || again != s {
			t.Errorf("%q was written as %q and read as %q, %v", text, s, again, err)
		}
	})
}

func TestHighestGenerationWinsInAnyOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	var claims []Claim
	var inOrder, merged, decoded Map
	for g := range uint32(12) {
		c := Claim{Slots: randomSet(rng), Shard: rng.IntN(4), Generation: g + 1}
		claims = append(claims, c)
		inOrder.Learn(c)
		if owned := inOrder.Owned(c.Shard); owned.Intersect(c.Slots) != c.Slots {
			t.Fatalf("generation %d did not win", c.Generation)
		}
	}
	for _, i := range rng.Perm(len(claims)) {
		var one Map
		one.Learn(claims[i])
		merged.Merge(&one)
	}
	text, err := json.Marshal(&merged)
	if err == nil {
		err = json.Unmarshal(text, &decoded)
	}
	if err != nil || decoded != inOrder {
		t.Errorf("the map depends on the order of claims, or on its JSON form: %s, %v", text, err)
	}
}
