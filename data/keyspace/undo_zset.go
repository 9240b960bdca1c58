package keyspace

// zsetLog is the part of an Undo for sorted sets. It restores the very nodes of a tree.
type zsetLog struct {
	zsets     stack[zsetImage]
	zMembers  stack[zMemberStep]
	treeSteps stack[treeStep]
	// treePath has for each zMemberStep the index in each node, from the leaf up.
	treePath []uint8
}

type zsetImage struct {
	z              *ZSet
	packed         []byte
	n              int
	large          *largeZSet
	mem            int64
	shape          tableShape
	leaves, inners int
}

func (z *ZSet) willChange() *Undo {
	z.open()
	u := z.undo()
	if u == nil || z.state&imaged != 0 {
		return u
	}
	u.saveImage(&z.box, z.large == nil, z.packed)
	im := zsetImage{z: z, packed: z.packed, n: z.n, large: z.large}
	if l := z.large; l != nil {
		im.mem, im.shape, im.leaves, im.inners = l.mem, l.shape(), l.tree.leaves, l.tree.inners
	}
	pushStep(u, &u.zsets, im)
	return z.undo()
}

func (im zsetImage) revert(*Undo) {
	z := im.z
	z.packed, z.n, z.large = im.packed, im.n, im.large
	if l := z.large; l != nil {
		l.mem, l.tree.leaves, l.tree.inners = im.mem, im.leaves, im.inners
		l.reshape(l.cfg.HashSeed, im.shape)
	}
	z.reckon()
}

// zMemberStep reverts one insertion into a tree, or one removal. Its treeSteps come after it.
type zMemberStep struct {
	set      *largeZSet
	root     *zNode
	record   *zrecord
	score    float64
	inserted bool
	inTable  bool // the table has changed too, not only the score
}

// saveZMember precedes a change of the tree. u may be nil, as for the next two.
func (u *Undo) saveZMember(l *largeZSet, m zMemberStep) {
	if u != nil {
		m.set, m.root, m.score = l, l.tree.root, scoreOf(m.record)
		pushStep(u, &u.zMembers, m)
	}
}

func (u *Undo) saveTreeIndex(i int) {
	if u != nil {
		u.treePath = append(u.treePath, uint8(i))
		u.bytes++
	}
}

func (u *Undo) saveTree(s treeStep) {
	if u != nil {
		pushStep(u, &u.treeSteps, s)
	}
}

func (m zMemberStep) revert(u *Undo) {
	l := m.set
	l.tree.root = m.root
	setScore(m.record, m.score)
	m.revertBelow(u, m.root)
	switch hash := l.hashOf(m.record.keyBytes()); {
	case !m.inTable:
	case m.inserted:
		l.remove(hash, m.record)
	default:
		l.insert(l.cfg.HashSeed, hash, m.record)
	}
}

func (m zMemberStep) revertBelow(u *Undo, n *zNode) {
	i := int(u.treePath[len(u.treePath)-1])
	u.treePath = u.treePath[:len(u.treePath)-1]
	switch {
	case n == nil: // the tree was empty
	case n.kids != nil:
		m.revertBelow(u, n.kids[i].node)
		n.adopt(i, n.kids[i].node)
	case !m.inserted:
		n.open(i)
		n.set(i, m.score, m.record)
	case i < n.n && n.records[i] == m.record: // otherwise the leaf was split, and a treeStep has removed it
		n.drop(i)
	}
}

// treeStep reverts a change of a tree's structure.
type treeStep struct {
	node, other *zNode
	change      treeChange
	i, moved    uint8
}

type treeChange uint8

const (
	entryOpened  treeChange = iota // entry i of node is new
	nodeSplit                      // other has the last entries of node
	childRemoved                   // other was child i of node, and its entries have moved to the child before it
)

func (s treeStep) revert(*Undo) {
	switch n, i := s.node, int(s.i); s.change {
	case entryOpened:
		n.drop(i)
	case nodeSplit:
		s.other.pour(0, n)
	case childRemoved:
		if s.moved > 0 {
			left := n.kids[i-1].node
			left.pour(left.n-int(s.moved), s.other)
			n.adopt(i-1, left)
		}
		n.open(i)
		n.adopt(i, s.other)
	}
}
