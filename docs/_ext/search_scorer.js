// Ranking of search results. The weights are Sphinx's defaults, which give every page with a word of the query in any
// heading the same score. `score` ranks those pages.
var Scorer = {
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: { 0: 15, 1: 5, 2: -5 },
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,

  // Prefer a matching section to a whole page, a how-to guide to other pages, and anything to a design decision.
  score([page, _title, anchor, description, score, _filename, kind]) {
    if (kind === "text" && score === Scorer.title) {
      score = Scorer.term + (Scorer.title - Scorer.term) * Scorer.shareOfQueryInHeadings(page);
    }
    const isSection = anchor !== "" && description === null;
    const isHowTo = page.startsWith("docs/how-to/");
    return score + (isSection ? 2 : 0) + (isHowTo ? 1 : 0) - (page === "docs/decisions" ? 3 : 0);
  },

  // Return the fraction of the query's words that occur in the page's headings. Sphinx passes neither the words nor the
  // index to a scorer, so this reads two of its private names. tests/docs/test_built_manual.py fails if they change.
  shareOfQueryInHeadings(page) {
    const [, words] = Search._parseQuery(new URLSearchParams(location.search).get("q"));
    const { docnames, titleterms } = Search._index;
    const pageNumber = docnames.indexOf(page);
    return [...words].filter((word) => [titleterms[word]].flat().includes(pageNumber)).length / words.size;
  },
};
