package mutants

// aliases keeps references to memory that its owner reuses.
var aliases = []Mutant{
	{
		ID: "M187", Title: "the membership's text aliases the tree", Rules: "R17",
		Edits:  []Edit{{File: "replica/membership.go", Old: "\ttext = slices.Clone(text)\n", New: "\ttext = slices.Clip(text)\n"}},
		Expect: []string{"REFINE"}, Poison: true,
	},
}
