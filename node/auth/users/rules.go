package users

// Rules returns the name and the rules of every user, ordered by name.
func (u *Registry) Rules() []string {
	var all []string
	for _, name := range u.names() {
		all = append(all, name, u.Get(name).Describe())
	}
	return all
}
