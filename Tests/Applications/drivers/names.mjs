// Prints what a TypeScript module exports, as the compiler sees it, with one fact on each line:
//   node names.mjs COMPILER_DIRECTORY INDEX_FILE

import { createRequire } from "node:module";

const [compiler, index] = process.argv.slice(2);
const ts = createRequire(import.meta.url)(compiler);
const program = ts.createProgram([index], {
  strict: true,
  allowJs: true,
  types: [],
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.Node16,
});
const checker = program.getTypeChecker();
const source = program.getSourceFile(index);
const typeOf = (symbol) => checker.getTypeOfSymbolAtLocation(symbol, source);

/** The members of a type, without private ones and those that the standard library declares. */
function members(type) {
  const isOurs = (node) => !program.isSourceFileDefaultLibrary(node.getSourceFile());
  return checker
    .getPropertiesOfType(type)
    .filter((member) => !member.name.startsWith("#") && member.declarations?.every(isOurs));
}

function printInput(name, isOptional) {
  console.log(name);
  console.log(`${name} is ${isOptional ? "optional" : "needed"}`);
}

function printCalls(name, signatures) {
  for (const signature of signatures) {
    console.log(`${name} returns ${checker.typeToString(signature.getReturnType())}`);
    for (const [position, parameter] of signature.parameters.entries()) {
      const node = parameter.valueDeclaration;
      printInput(`${name}(${position})`, checker.isOptionalParameter(node) || node.dotDotDotToken);
      // The types of constructors' parameters are exported, and responses may gain fields.
      if (ts.isConstructorDeclaration(node.parent)) continue;
      for (const field of members(typeOf(parameter).getNonNullableType())) {
        printInput(`${name}(${position}).${field.name}`, field.flags & ts.SymbolFlags.Optional);
      }
    }
  }
}

for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(source))) {
  const { name } = exported;
  const symbol = checker.getAliasedSymbol(exported);
  console.log(name);
  if (symbol.flags & ts.SymbolFlags.Value) {
    console.log(`${name} is a value`);
    printCalls(name, typeOf(symbol).getCallSignatures());
    printCalls(name, typeOf(symbol).getConstructSignatures());
  }
  if (!(symbol.flags & ts.SymbolFlags.Type)) continue;
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  for (const base of type.isClass() ? type.getBaseTypes() : []) {
    console.log(`${name} is a ${checker.typeToString(base)}`);
  }
  for (const member of members(type)) {
    const calls = typeOf(member).getCallSignatures();
    console.log(`${name}.${member.name}`);
    if (calls.length > 0) printCalls(`${name}.${member.name}`, calls);
    else console.log(`${name}.${member.name}: ${checker.typeToString(typeOf(member))}`);
  }
}
