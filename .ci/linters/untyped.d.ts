// Packages that bring no type declarations have the type any.
declare module "*";
