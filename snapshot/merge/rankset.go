package merge

import "math/bits"

// rankSet is a set of the numbers up to a limit, with ranks. It takes two bits for each possible number.
type rankSet struct {
	words  []uint64
	counts []int // a Fenwick tree over the words, from index 1
	len    int
}

func newRankSet(limit uint64) *rankSet {
	return &rankSet{words: make([]uint64, limit/64+1), counts: make([]int, limit/64+2)}
}

func (s *rankSet) has(n uint64) bool { return s.words[n/64]>>(n%64)&1 != 0 }

func (s *rankSet) set(n uint64, present bool) {
	if s.has(n) == present {
		return
	}
	s.words[n/64] ^= 1 << (n % 64)
	change := 2*oneIf(present) - 1
	s.len += change
	for i := int(n/64) + 1; i < len(s.counts); i += i & -i {
		s.counts[i] += change
	}
}

// below counts the numbers that are less than n.
func (s *rankSet) below(n uint64) int {
	count := bits.OnesCount64(s.words[n/64] & (1<<(n%64) - 1))
	for i := n / 64; i > 0; i &= i - 1 {
		count += s.counts[i]
	}
	return count
}

// at returns the number that has a rank.
func (s *rankSet) at(rank int) uint64 {
	i := 0
	for step := 1 << bits.Len(uint(len(s.words))); step > 0; step /= 2 {
		if i+step < len(s.counts) && s.counts[i+step] <= rank {
			i += step
			rank -= s.counts[i]
		}
	}
	word := s.words[i]
	for range rank {
		word &= word - 1
	}
	return uint64(64*i + bits.TrailingZeros64(word))
}

// remove removes numbers from a rank on. A negative count removes none.
func (s *rankSet) remove(rank, count int) {
	for range count {
		s.set(s.at(rank), false)
	}
}
