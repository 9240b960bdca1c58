package spec

func (c *Cluster) validateDrill(p *Problems) {
	switch {
	case !c.Drill:
	case c.RestoreFrom == "":
		p.add("restore_from", "is required for a drill: the cluster to copy")
	case c.RestoreAt != "" || c.RestoreAtSeq != 0:
		p.add("drill", "begins with the latest data: omit restore_at and restore_at_seq")
	case c.MirrorStore != "":
		p.add("mirror_store", "a drill cannot reach another region")
	}
}

func (c *Cluster) checkDrillChange(p *Problems, next *Cluster) {
	switch {
	case c.Drill != next.Drill:
		p.add("drill", "applies only when a cluster is created")
	case c.Drill && (c.ACLName != next.ACLName || c.ParameterGroupName != next.ParameterGroupName || c.CAGeneration != next.CAGeneration):
		p.add("drill", "follows the users, parameters and CA of cluster %s, and cannot have its own", c.RestoreFrom)
	}
}
