package aggregate

import "slices"

// maxGroupsPerRow bounds the combinations of array elements that one row is grouped under.
const maxGroupsPerRow = 1 << 16

type groupStep struct {
	by       []string
	reducers []reduceClause
}

// A grouping is a compiled GROUPBY.
type grouping struct {
	by       []int
	reducers []func() reducer
	output   *scope // the keys, the reducers' results, and the columns that later steps add
}

func (s *groupStep) compile(c *compiler) (stageFactory, error) {
	g := &grouping{output: newScope()}
	names := slices.Clone(s.by)
	for _, name := range s.by {
		column, err := c.resolve(name)
		if err != nil {
			return nil, err
		}
		g.by = append(g.by, column)
	}
	for _, clause := range s.reducers {
		newReducer, err := clause.compile(c)
		if err != nil {
			return nil, err
		}
		g.reducers, names = append(g.reducers, newReducer), append(names, clause.name)
	}
	for _, name := range names {
		if _, added := g.output.define(name); !added {
			return nil, errorf("Property `%.64s` specified more than once", name)
		}
	}
	c.scope = g.output
	return func(r *run, next func(record) error) stage {
		t := &groupTable{grouping: g, run: r, byKey: map[string]*group{}, values: make([]Value, len(g.by))}
		return stage{t.add, func() error { return t.emit(next) }}
	}, nil
}

type group struct {
	columns  []Value
	reducers []reducer
}

// A groupTable holds the groups of one run, in the order of their first rows.
type groupTable struct {
	*grouping
	run    *run
	byKey  map[string]*group
	groups []*group
	held   int64
	values []Value // the key that is being put together
	key    []byte
}

// add puts a record into its group. An array in the key puts it into one group for each element.
func (t *groupTable) add(rec record) error {
	combinations := 1
	for _, column := range t.by {
		n := max(len(rec.columns[column].elements), 1)
		if n > maxGroupsPerRow/combinations {
			return errorf("GROUPBY puts one row into more than %d groups", maxGroupsPerRow)
		}
		combinations *= n
	}
	for combination := range combinations {
		t.key = t.key[:0]
		for i, column := range t.by {
			v := rec.columns[column]
			if n := len(v.elements); n > 0 {
				v, combination = v.elements[combination%n], combination/n
			} else if v.kind == KindArray {
				v = Null()
			}
			t.values[i] = v.orNull()
			t.key = t.values[i].appendKey(t.key)
		}
		g, grown := t.find()
		for _, r := range g.reducers {
			grown += r.add(rec.columns)
		}
		t.held += grown
		if err := t.run.hold(grown); err != nil {
			return err
		}
		if err := t.run.spend(1 + len(t.key)/16 + len(g.reducers) + int(max(grown, 0)/valueSize)); err != nil {
			return err
		}
	}
	return nil
}

// find returns the group of the present key, and its size if it is new.
func (t *groupTable) find() (*group, int64) {
	const groupOverhead, reducerOverhead = 128, 128
	if g := t.byKey[string(t.key)]; g != nil {
		return g, 0
	}
	g := &group{columns: make([]Value, len(t.output.names))}
	copy(g.columns, t.values)
	for _, newReducer := range t.reducers {
		g.reducers = append(g.reducers, newReducer())
	}
	t.byKey[string(t.key)], t.groups = g, append(t.groups, g)
	return g, int64(groupOverhead+len(t.key)+reducerOverhead*len(g.reducers)) + sizeOf(g.columns)
}

func (t *groupTable) emit(next func(record) error) (err error) {
	t.run.total, t.byKey = len(t.groups), nil
	for i, g := range t.groups {
		for j, r := range g.reducers {
			if g.columns[len(t.by)+j], err = r.result(t.run); err != nil {
				return err
			}
		}
		share := t.held / int64(len(t.groups)-i)
		t.groups[i], t.held, t.run.memory = nil, t.held-share, t.run.memory-share
		if err := t.run.spend(1 + len(g.columns)); err != nil {
			return err
		}
		if err := next(record{columns: g.columns}); err != nil {
			return err
		}
	}
	return nil
}
