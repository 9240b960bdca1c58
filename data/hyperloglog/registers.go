package hyperloglog

// Registers are the registers of a union of sets, a byte each. The zero value is the
// empty set.
type Registers [registers]uint8

// Add makes r the union of r and s. Error: ErrCorrupt; r is of no use then.
func (r *Registers) Add(s Sketch) error {
	if s.Dense() {
		addDense(r, s.denseRegisters())
		return nil
	}
	return s.eachRun(func(o run, first int) {
		if o.value == 0 {
			return
		}
		for i := range o.length {
			r[first+i] = max(r[first+i], o.value)
		}
	})
}

// Count estimates the number of different elements.
func (r *Registers) Count() uint64 {
	// Most registers have one of a few values. With one table, each increment would wait for the last.
	var counts [4][256]uint32
	for i := 0; i <= registers-4; i += 4 {
		counts[0][r[i]]++
		counts[1][r[i+1]]++
		counts[2][r[i+2]]++
		counts[3][r[i+3]]++
	}
	var h histogram
	for v := range h {
		h[v] = int(counts[0][v] + counts[1][v] + counts[2][v] + counts[3][v])
	}
	return h.estimate()
}

// Merge makes s the union of s and r; see Add for what it returns. Error: ErrCorrupt.
func (s Sketch) Merge(r *Registers, maxSparse int) (Sketch, error) {
	if !s.Dense() {
		var err error
		if s, err = s.mergeSparse(r, maxSparse); err != nil {
			return s, err
		}
	}
	if s.Dense() {
		var packed denseRegisters
		packDense(&packed, r)
		mergeDense(s.denseRegisters(), &packed)
	}
	s.Invalidate()
	return s, nil
}

// mergeSparse raises the registers of s to those of r, and stops if s becomes dense. It goes one by one,
// as Redis does, because the bytes of a sparse sketch depend on the order of its changes.
func (s Sketch) mergeSparse(r *Registers, maxSparse int) (Sketch, error) {
	var own Registers
	err := own.Add(s)
	for i := 0; err == nil && i < registers && !s.Dense(); i++ {
		if r[i] > own[i] {
			s, _, err = s.setSparse(i, r[i], maxSparse)
		}
	}
	return s, err
}
