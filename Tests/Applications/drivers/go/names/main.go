// Command names prints the exported declarations of the Go package in a directory, one on each line.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	paths, err := filepath.Glob(filepath.Join(os.Args[1], "*.go"))
	if err != nil {
		log.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			log.Fatal(err)
		}
		ast.Inspect(file, declaration)
	}
}

func declaration(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.FuncDecl:
		if node.Name.IsExported() {
			fmt.Printf("func (%s) %s(%s) (%s)\n", typesOf(node.Recv), node.Name,
				typesOf(node.Type.Params), typesOf(node.Type.Results))
		}
	case *ast.TypeSpec:
		describe(node)
	case *ast.ValueSpec:
		for _, name := range node.Names {
			if name.IsExported() {
				fmt.Println("value", name)
			}
		}
	default:
		return true
	}
	return false
}

func describe(spec *ast.TypeSpec) {
	if !spec.Name.IsExported() {
		return
	}
	record, isStruct := spec.Type.(*ast.StructType)
	if !isStruct {
		fmt.Println("type", spec.Name, types.ExprString(spec.Type))
		return
	}
	fmt.Println("type", spec.Name, "struct")
	for _, field := range record.Fields.List {
		if len(field.Names) == 0 {
			fmt.Println("type", spec.Name, "embeds", types.ExprString(field.Type))
		}
		for _, name := range field.Names {
			if name.IsExported() {
				fmt.Printf("field %s.%s %s\n", spec.Name, name, types.ExprString(field.Type))
			}
		}
	}
}

// typesOf leaves out the names of parameters, because no caller can depend on them.
func typesOf(list *ast.FieldList) string {
	if list == nil {
		return ""
	}
	var all []string
	for _, field := range list.List {
		for range max(1, len(field.Names)) {
			all = append(all, types.ExprString(field.Type))
		}
	}
	return strings.Join(all, ", ")
}
