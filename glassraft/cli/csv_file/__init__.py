"""Reading of jobs from CSV as spreadsheets save it, for `submit --from`.

A CSV file does not state its encoding, delimiter or decimal mark. Each is inferred from the whole file. If the file
allows two readings, it is rejected with the option that settles the question. Read the modules in this order:

- settings.py: the `--csv-*` options
- encoding.py: from bytes to text
- table.py: from text to column names and rows
- numbers.py: decimal marks and thousands separators
- dates.py: the order of day, month and year
- cells.py: from a cell to an argument or a job option
- jobs.py: from rows to jobs
"""
