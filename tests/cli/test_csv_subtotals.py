"""A spreadsheet's subtotals are rejected, and rows that only resemble them are jobs."""

import pytest

from glassraft.cli.csv_file.settings import CsvSettings
from glassraft.cli.csv_file.table import read_table
from glassraft.errors import BadArgument


def count_rows(text: str) -> int:
    return len(read_table(text, "a.csv", CsvSettings(), lambda heading: heading == "customer").rows)


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("customer,amount\nAda,10\nBob,5.50\nSubtotal,15.50\nCy,7", 4),
        ("customer,amount\nAda,10\nAda,5\nAda Total,15\nBob,7\nBob Total,7\nGrand Total,22", 4),
        ("customer,amount\nAda,10\nAda Total,10\nBob,7\nBob,8\nBob Total,15", 6),
        ("customer;amount;discount;copies\nA;1.000,50;0;1\nB;2;0;1\nZwischensumme;1.002,50;0;2\nC;7;0;1", 4),
        pytest.param("customer,amount\nA,4\nB,5\nC,6\nD,7\nSum,13\nE,8\nF,9\nSum,17", 9, id="first one deleted"),
        pytest.param("customer,item,amount\n4711,a,10\n4711,b,5\n4711,Subtotal,15\n4712,c,7", 4, id="shared number"),
        pytest.param("customer,amount\nAda,10\nAda Total,10\nBob,7\nBob Total,7\nGrand Total,17", 3, id="single rows"),
    ],
)
def test_subtotal_is_rejected_with_its_line(text, line):
    with pytest.raises(BadArgument, match=f"a.csv:{line}: the row looks like a total"):
        count_rows(text)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("customer,amount\nAda,10\nBob,5\nCy,15\nDi,7", id="no label"),
        pytest.param("customer,amount\nAda,10\nBob,5\nSumner,15\nDi,7", id="part of a name"),
        pytest.param("customer,amount\nShell,10\nEsso,5\nTotal,20\nBP,7", id="no sum"),
        pytest.param("customer,amount\nShell,10\nTotal,10\nBP,7", id="equal to one row"),
        pytest.param("customer,amount,copies\nShell,1.50,1\nEsso,2.50,1\nTotal,9.50,2\nBP,7,1", id="one of two sums"),
        pytest.param("id,customer\n1,Shell\n2,Esso\n3,Total\n4,BP", id="row numbers"),
        pytest.param("customer,amount\nA,4\nB,5\nTotal,9\nC,4\nD,5\nTotal,1\nE,4\nF,5\nTotal,2\nG,1", id="by chance"),
        pytest.param("customer,amount\nSubtotal,15\nAda,10\nBob,5", id="moved to the top"),
        pytest.param("customer,year\nShell,2024\nEsso,2024\nTotal,2024\nBP,2024", id="only a shared number"),
        pytest.param("customer,year\nShell,2024\nTotal,2024\nShell,2025\nTotal,2025", id="pairs with other names"),
        pytest.param("customer,amount\nAcme,3\nAcme Total,3\nBob,4", id="one longer name"),
        pytest.param("customer,amount\nAcme,3\nAcme Total,4\nBob,4\nBob Total,5", id="longer names without sums"),
    ],
)
def test_row_that_resembles_a_subtotal_is_a_job(text):
    assert count_rows(text) == text.count("\n")
