package command

import (
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/data/hyperloglog"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

const (
	errNotSketch     Error = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errCorruptSketch Error = "INVALIDOBJ Corrupted HLL object detected"
)

func hyperloglogRows() []*Command {
	const access = KeyRO | KeyAccess
	count := Keys(1, -1, 1, KeyRW|KeyAccess)
	count.Notes = "RW because it may change the internal representation of the key, and propagate to replicas"
	rows := []*Command{
		{Name: "pfadd", Summary: "Adds elements to a HyperLogLog",
			Since: "2.8.9", Arity: -2, Flags: Write | DenyOOM | Fast, KeySpecs: one(KeyRW | KeyInsert),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdPFAdd},
		// Propagated: it keeps its result in the key.
		{Name: "pfcount", Summary: "Estimates how many different elements HyperLogLogs have together",
			Since: "2.8.9", Arity: -2, Flags: ReadOnly | MayReplicate | Propagated, KeySpecs: []KeySpec{count}, Reply: ReplyShort, Handler: cmdPFCount},
		{Name: "pfmerge", Summary: "Makes a HyperLogLog the union of itself and others",
			Since: "2.8.9", Arity: -2, Flags: Write | DenyOOM,
			KeySpecs: []KeySpec{Key(1, KeyRW|KeyAccess|KeyInsert), Keys(2, -1, 1, access)},
			Reply:    ReplyShort, Effects: EffectsArguments, Handler: cmdPFMerge},
		{Name: "pfdebug", Summary: "Looks into the representation of a HyperLogLog",
			Since: "2.8.9", Arity: 3, Flags: Write | DenyOOM | Admin, KeySpecs: []KeySpec{Key(2, KeyRW|KeyAccess)},
			Reply: ReplyUnbounded, Effects: EffectsArguments, Handler: cmdPFDebug},
		{Name: "pfselftest", Summary: "Checks that HyperLogLogs work on this machine",
			Since: "2.8.9", Arity: 1, Flags: Admin, Handler: cmdPFSelfTest},
	}
	for _, r := range rows {
		r.Group, r.Categories = "hyperloglog", CatHyperLogLog
	}
	return rows
}

// sketchOf is the HyperLogLog that a look-up found; otherwise the error has been
// answered. It is good until the next change of the database.
func (c *Ctx) sketchOf(ref keyspace.Ref, found bool) (s hyperloglog.Sketch, ok bool) {
	b, found, ok := c.stringOf(ref, found)
	if !found || !ok {
		return nil, ok
	}
	if s, ok = hyperloglog.Parse(b); !ok {
		c.Error(errNotSketch)
	}
	return s, ok
}

// sketchToChange is the HyperLogLog that LookupWrite has found and sketchOf has accepted: a dense one in
// place, a sparse one as a copy for storeSketch, or a new one. ErrCorrupt when it is longer than any can be.
func (c *Ctx) sketchToChange(key []byte, ref keyspace.Ref, found bool) (s hyperloglog.Sketch, err error) {
	if !found {
		return hyperloglog.New(), nil
	}

	// As in Redis, the string becomes raw even if no register changes.
	s = ref.Str()
	if s.Dense() || ref.Encoding() != "raw" {
		s, err = c.db().StringForWrite(key, 0)
	}
	switch {
	case err != nil:
		return nil, err
	case s.Dense():
		return s, nil
	case s.TooLong():
		return nil, hyperloglog.ErrCorrupt
	}
	c.sketch = append(c.sketch[:0], s...)
	return c.sketch, nil
}

// storeSketch stores what became of a HyperLogLog that was sparse, or new.
func (c *Ctx) storeSketch(key []byte, s hyperloglog.Sketch) {
	c.db().SetStringKeepExpire(key, s, keyspace.FormRaw)
	if !s.Dense() {
		c.sketch = s[:0] // it may have grown
	}
}

// sparseLimit is how long a sparse HyperLogLog may become. Effects know no limit: they
// must have the same outcome whatever hll-sparse-max-bytes is where they are applied.
// One that the primary found too long is recorded by its result.
func (c *Ctx) sparseLimit() int {
	if c.Mode == Replay {
		return math.MaxInt
	}
	return c.KS.Config().HLLSparseMaxBytes
}

func cmdPFAdd(c *Ctx) {
	key := c.Args[1]
	ref, found := c.LookupWrite(key)
	s, ok := c.sketchOf(ref, found)
	if !ok {
		return
	}

	// Few elements change a dense sketch, and preparing it for a change can copy it into the undo log.
	elements := c.Args[2:]
	if found && s.Dense() {
		for len(elements) > 0 && s.Covers(elements[0]) {
			elements = elements[1:]
		}
		if len(elements) == 0 {
			c.Out.Int(0)
			return
		}
	}

	s, err := c.sketchToChange(key, ref, found)
	if err != nil {
		c.Error(errCorruptSketch)
		return
	}
	wasDense, limit := s.Dense(), c.sparseLimit()
	// Only what changes registers need be recorded.
	effect := c.beginEffect(wordPFADD, key)
	var corrupt error
	for _, element := range elements {
		var changed bool
		if s, changed, corrupt = s.Add(element, limit); corrupt != nil {
			break
		}
		if changed {
			effect = append(effect, element)
		}
	}
	changed := !found || len(effect) > 2
	if changed {
		s.Invalidate()
		if !wasDense {
			c.storeSketch(key, s)
		}
		promoted := !wasDense && s.Dense()
		if promoted {
			c.Effect(wordSET, key, s, wordKEEPTTL)
		}
		c.endEffect(effect, !promoted)
	}
	switch {
	case corrupt != nil:
		// As in Redis, what came before the register that is missing stays.
		if changed {
			c.Touched(c.DB, key)
		}
		c.Error(errCorruptSketch)
		return
	case changed:
		c.Changed(EventString, "pfadd", key)
	}
	c.boolInt(changed)
}

func cmdPFCount(c *Ctx) {
	if len(c.Args) > 2 {
		var union hyperloglog.Registers
		if c.eachSketch(union.Add) {
			c.Out.Int(int64(union.Count()))
		}
		return
	}
	key := c.Args[1]
	ref, found := c.LookupRead(key)
	s, ok := c.sketchOf(ref, found)
	switch {
	case !ok:
		return
	case !found:
		c.Out.Int(0)
		return
	}
	if c.Mode == Primary {
		p, err := c.db().PatchString(key, 0)
		if err != nil {
			c.WrongType()
			return
		}
		s = p.Bytes
		if _, cached := s.CachedCount(); !cached {
			p.WillWrite(hyperloglog.CountAt, hyperloglog.CountAt+hyperloglog.CountSize)
		}
	}
	n, cached := s.CachedCount()
	if !cached {
		var err error
		if n, err = s.Count(); err != nil {
			c.Error(errCorruptSketch)
			return
		}
		c.cacheCount(key, s, n)
	}
	c.Out.Int(int64(n))
}

// cacheCount keeps the count in the HyperLogLog itself, where clients see it. That is
// a change as any other, so that who cannot record one leaves it.
func (c *Ctx) cacheCount(key []byte, s hyperloglog.Sketch, n uint64) {
	if c.Mode != Primary {
		return
	}
	s.SetCachedCount(n)
	c.Effect(wordSETRANGE, key, c.digits(hyperloglog.CountAt), s[hyperloglog.CountAt:][:hyperloglog.CountSize])
	c.Touched(c.DB, key)
}

// eachSketch passes the HyperLogLogs of all keys of the request to visit, whose error means that one is
// corrupt. If it returns false, an error has been answered.
func (c *Ctx) eachSketch(visit func(hyperloglog.Sketch) error) bool {
	for _, key := range c.Args[1:] {
		ref, found := c.LookupRead(key)
		s, ok := c.sketchOf(ref, found)
		switch {
		case !ok:
			return false
		case !found:
			continue
		}
		if err := visit(s); err != nil {
			c.Error(errCorruptSketch)
			return false
		}
	}
	return true
}

// unionDense returns the union of s and the sources in dense form. It changes s if that is dense.
func unionDense(s hyperloglog.Sketch, sources []hyperloglog.Sketch) (hyperloglog.Sketch, error) {
	s, err := s.ToDense()
	if err != nil {
		return nil, err
	}
	for _, source := range sources {
		if err := s.Absorb(source); err != nil {
			return nil, err
		}
	}
	s.Invalidate()
	return s, nil
}

// unionSparse returns the union of s and the sources, which stays sparse within the limit.
func unionSparse(s hyperloglog.Sketch, sources []hyperloglog.Sketch, limit int) (hyperloglog.Sketch, error) {
	var union hyperloglog.Registers
	for _, source := range sources {
		if err := union.Add(source); err != nil {
			return nil, err
		}
	}
	return s.Merge(&union, limit)
}

func cmdPFMerge(c *Ctx) {
	// Validate all sketches first, because a dense destination is changed in place. They stay readable
	// even if a later lookup deletes an expired key.
	sources := make([]hyperloglog.Sketch, 0, 8)
	valid := c.eachSketch(func(s hyperloglog.Sketch) error {
		sources = append(sources, s)
		return s.Validate()
	})
	if !valid {
		return
	}
	toDense := slices.ContainsFunc(sources, hyperloglog.Sketch.Dense)

	key := c.Args[1]
	ref, found := c.LookupWrite(key)
	if found {
		// The destination may also be named as a source, and its bytes are not valid once it is prepared for a change.
		own := ref.Str()
		sources = slices.DeleteFunc(sources, func(s hyperloglog.Sketch) bool { return &s[0] == &own[0] })
	}
	s, err := c.sketchToChange(key, ref, found)
	wasDense := err == nil && s.Dense()
	switch {
	case err != nil:
	case toDense:
		s, err = unionDense(s, sources)
	default:
		s, err = unionSparse(s, sources, c.sparseLimit())
	}
	if err != nil {
		c.Error(errCorruptSketch) // cannot be: it has just been read whole
		return
	}
	if !wasDense {
		c.storeSketch(key, s)
	}
	if s.Dense() && !toDense {
		c.Effect(wordSET, key, s, wordKEEPTTL)
	} else {
		c.EffectSelf()
	}
	c.Changed(EventString, "pfadd", key)
	c.Out.OK()
}

func cmdPFDebug(c *Ctx) {
	sub, key := c.Args[1], c.Args[2]
	ref, found := c.LookupWrite(key)
	if !found {
		c.Error("ERR The specified key does not exist")
		return
	}
	if _, ok := c.sketchOf(ref, true); !ok {
		return
	}
	s, err := c.sketchToChange(key, ref, true)
	if err != nil {
		c.Error(errCorruptSketch)
		return
	}
	switch {
	case EqualFold(sub, "GETREG"):
		if s, ok := c.makeDense(key, s); ok {
			c.writeRegisters(s)
		}
	case EqualFold(sub, "DECODE"):
		if s.Dense() {
			c.Error("ERR HLL encoding is not sparse")
			return
		}
		c.Out.Bulk(s.AppendRuns(nil))
	case EqualFold(sub, "ENCODING"):
		if s.Dense() {
			c.Out.SimpleString("dense")
		} else {
			c.Out.SimpleString("sparse")
		}
	case EqualFold(sub, "TODENSE"):
		was := s.Dense()
		if _, ok := c.makeDense(key, s); ok {
			c.boolInt(!was)
		}
	default:
		c.Error(errorf("ERR Unknown PFDEBUG subcommand '%s'", clip(sub, 128)))
	}
}

// makeDense stores a sparse HyperLogLog in dense form; otherwise the error has been
// answered.
func (c *Ctx) makeDense(key []byte, s hyperloglog.Sketch) (dense hyperloglog.Sketch, ok bool) {
	if s.Dense() {
		return s, true
	}
	dense, err := s.ToDense()
	if err != nil {
		c.Error(errCorruptSketch)
		return nil, false
	}
	c.storeSketch(key, dense)
	c.Effect(wordPFDEBUG, wordTODENSE, key)
	c.Touched(c.DB, key)
	return dense, true
}

func (c *Ctx) writeRegisters(s hyperloglog.Sketch) {
	var r hyperloglog.Registers
	if err := r.Add(s); err != nil {
		c.Error(errCorruptSketch)
		return
	}
	c.Out.Array(len(r))
	for _, v := range r {
		c.Out.Int(int64(v))
	}
}

func cmdPFSelfTest(c *Ctx) {
	if err := hyperloglog.SelfTest(); err != nil {
		c.Error(errorf("TESTFAILED %v", err))
		return
	}
	c.Out.OK()
}
