package sourceindex

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/rdb"
)

// Read takes the data of a search module from an RDB file, and reports whether m is such data.
func (c *Catalog) Read(m *rdb.ModuleData) (taken bool) {
	switch m.Type {
	case "ft_index0":
		c.readRediSearch(m)
	case "Vk-Search":
		c.readValkey(m)
	case "scdtype00":
		if m.Uint() > 0 {
			c.addDictionaries()
		}
	default:
		return false
	}
	return true
}

func (c *Catalog) addDictionaries() {
	c.put(&index{id: dictionaries, problem: "the spelling dictionaries of RediSearch"})
}

// addUnreadable records that there are indexes in an unknown encoding, with the names that were found.
func (c *Catalog) addUnreadable(s scope, encoding string, found []*index) {
	text := fmt.Sprintf("the search indexes in %s, which cannot be read (FT._LIST on the source names them", encoding)
	for _, x := range found {
		if x.name != "" {
			text += fmt.Sprintf("; one is %.100q", x.name)
		}
	}
	c.put(&index{id: unreadable, scope: s, problem: text + ")"})
}

// named is the name of a stored number, or else a word that no definition accepts.
func named(n uint64, names ...string) string {
	if n < uint64(len(names)) {
		return names[n]
	}
	return fmt.Sprint("#", n)
}
