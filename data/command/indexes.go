package command

import "github.com/redoubtdb/redoubt/data/keyspace"

// The effects that change the definitions of search indexes, from level.Indexes on. They are shard state.
const (
	effectSetIndex  = statePrefix + "SETINDEX"  // the name and the arguments of a keyspace.IndexDefinition
	effectDropIndex = statePrefix + "DROPINDEX" // the name
	effectSetAlias  = statePrefix + "SETALIAS"  // the alias and the index's name
	effectDropAlias = statePrefix + "DROPALIAS" // the alias
	// effectAllIndexes replaces all definitions and aliases. It has their IndexEffects, each after the number of its words.
	effectAllIndexes = statePrefix + "INDEXES"
	// effectIndexBuild has the Words of a keyspace.IndexBuild, from level.IndexFailures on.
	effectIndexBuild = statePrefix + "INDEXBUILD"
)

// SetIndex stores and logs the definition of a search index.
func (c *Ctx) SetIndex(name string, args []string) {
	c.changeIndexes(append([]string{effectSetIndex, name}, args...)...)
}

// DropIndex removes the definition of a search index and its aliases, and logs that.
func (c *Ctx) DropIndex(name string) { c.changeIndexes(effectDropIndex, name) }

// SetIndexAlias stores and logs an alias of a search index.
func (c *Ctx) SetIndexAlias(alias, name string) { c.changeIndexes(effectSetAlias, alias, name) }

// DropIndexAlias removes an alias, and logs that.
func (c *Ctx) DropIndexAlias(alias string) { c.changeIndexes(effectDropAlias, alias) }

// SetIndexBuild stores and logs the state of an existing index's first build.
func (c *Ctx) SetIndexBuild(name string, b keyspace.IndexBuild) {
	c.changeIndexes(append([]string{effectIndexBuild}, b.Words(name)...)...)
}

// IndexBuildEffect returns the effect of SetIndexBuild.
func IndexBuildEffect(name string, b keyspace.IndexBuild) [][]byte {
	return effectOfWords(append([]string{effectIndexBuild}, b.Words(name)...))
}

// IsIndexBuildEffect reports whether an effect is one of SetIndexBuild. It changes no definition; see IsIndexEffect.
func IsIndexBuildEffect(args [][]byte) bool { return string(args[0]) == effectIndexBuild }

func effectOfWords(words []string) [][]byte {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	return args
}

func (c *Ctx) changeIndexes(effect ...string) {
	args := effectOfWords(effect)
	applyIndexEffect(c.KS, args)
	c.EffectIn(0, args...)
}

// dropIndexes removes all search indexes when a client flushes database 0, as Redis does. A flush that is
// replayed has its own effects for that, and one that is imported says nothing about the indexes here.
func (c *Ctx) dropIndexes() {
	if c.timeless() {
		return
	}
	for _, d := range c.KS.Indexes().All() {
		c.DropIndex(d.Name)
	}
}

// applyIndexEffect applies an effect on the definitions of search indexes, and reports whether it is one.
func applyIndexEffect(ks *keyspace.Keyspace, args [][]byte) bool {
	switch name, n := string(args[0]), len(args)-1; {
	case name == effectSetIndex && n > 1:
		ks.Indexes().Put(definitionOf(args))
	case name == effectDropIndex && n == 1:
		ks.Indexes().Delete(string(args[1]))
	case name == effectSetAlias && n == 2:
		ks.Indexes().SetAlias(string(args[1]), string(args[2]))
	case name == effectDropAlias && n == 1:
		ks.Indexes().DeleteAlias(string(args[1]))
	case name == effectIndexBuild && n == 3:
		return ks.Indexes().LoadBuild([]string{string(args[1]), string(args[2]), string(args[3])})
	case name == effectAllIndexes:
		return replaceIndexes(ks, args[1:])
	default:
		return false
	}
	return true
}

// definitionOf decodes an effectSetIndex.
func definitionOf(effect [][]byte) *keyspace.IndexDefinition {
	d := &keyspace.IndexDefinition{Name: string(effect[1])}
	for _, a := range effect[2:] {
		d.Args = append(d.Args, string(a))
	}
	return d
}
